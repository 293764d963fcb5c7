// The resources and namespaces of keys, under a guessed and under a known prefix.
#include "api/kubernetes/keys.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "api/base/utf8.h"
#include "api/kubernetes/resources.h"

namespace keelson::kubernetes {
namespace {

using testing::FieldsAre;

std::pair<std::string, std::string> group_of(std::string_view key) {
  const KeyPath path = split_key(key);
  return {resource_name(path.resource), base::printable(path.name_space)};
}

struct Example {
  const char *key, *resource, *name_space;
};

constexpr Example kExamples[] = {
    {"/registry/pods/shop/web-0", "pods", "shop"},
    {"/registry/pods/namespaces/web-0", "pods", "namespaces"},
    {"/registry/minions/node-1.example.com", "nodes", ""},
    {"/registry/services/specs/shop/web", "services", "shop"},
    {"/registry/services/endpoints/shop/web", "endpoints", "shop"},
    {"/registry/controllers/shop/web", "replicationcontrollers", "shop"},
    {"/registry/ingress/shop/web", "ingresses", "shop"},
    {"/registry/clusterroles/system:node", "clusterroles", ""},
    {"/registry/masterleases/10.0.0.1", "masterleases", ""},
    {"/registry/futurethings/shop/a", "futurethings", "shop"},
    {"/registry/cert-manager.io/issuers/shop/ca", "issuers.cert-manager.io", "shop"},
    {"/registry/cilium.io/ciliumnodes/n1", "ciliumnodes.cilium.io", ""},
    {"/registry/example.v1/secrets/shop/a", "secrets.example.v1", "shop"},
    {"/kubernetes.io/secrets/shop/a", "secrets", "shop"},
    {"/openshift.io/routes/shop/a", "routes", "shop"},
    // Other prefixes.
    {"/tenant-a/secrets/shop/a", "/tenant-a/secrets", "shop"},
    {"/tenant-a/minions/n1", "/tenant-a/nodes", ""},
    {"/tenant-a/services/specs/shop/a", "/tenant-a/services", "shop"},
    {"/tenant-a/example.com/widgets/shop/a", "/tenant-a/widgets.example.com", "shop"},
    {"/clusters/a/registry/futurethings/a", "/clusters/a/registry/futurethings", ""},
    {"/registry/tenant-a/pods/shop/a", "/registry/tenant-a/pods", "shop"},
    {"/registry/other/a", "/registry/other", ""},
    // Other applications.
    {"/service/db/members/a", "/service/", "db"},
    {"/app/services/web", "/app/", "services"},
    {"/hosts/10.0.0.1/disks/a", "/hosts/", "10.0.0.1"},
    {"/app/jobs/1/2/3/4/5/6/7/8", "/app/", "jobs"},
    {"vault/core/lock", "vault/", "core"},
    {"/registry/health", "/registry/", ""},
    {"compact_rev_key", "(no prefix)", ""},
    {"/flat", "(no prefix)", ""},
    {"", "(no prefix)", ""},
    {"///", "//", ""},
    {"/\xff\n/\x1b[2J/a", "/\\xff\\x0a/", "\\x1b[2J"},
};

TEST(Keys, RecognizesLayouts) {
  for (const Example& each : kExamples) {
    EXPECT_THAT(group_of(each.key), FieldsAre(each.resource, each.name_space)) << each.key;
  }
}

TEST(Keys, BoundsNames) {
  const std::string group = std::string(250, 'g') + ".io", plural(63, 'p');
  EXPECT_EQ(group_of("/registry/" + group + "/" + plural + "/a").first, plural + "." + group);
  EXPECT_EQ(group_of("/" + std::string(kMaxResourcePath, 'x') + "/a").first, "(no prefix)");
  EXPECT_THAT(group_of("/a/" + std::string(kMaxNamespace + 1, 'x') + "/a"), FieldsAre("/a/", ""));
}

TEST(Keys, KnowsBuiltInResources) {
  EXPECT_TRUE(is_built_in("/registry/leases/"));
  EXPECT_TRUE(is_built_in("/kubernetes.io/services/specs/"));
  for (const char* path : {"", "/registry/", "/registry/junk/", "/tenant-a/pods/"})
    EXPECT_FALSE(is_built_in(path)) << path;
}

TEST(Keys, FindsTheNamespaceBelowAKnownPrefix) {
  for (const char* key : {"/a/namespaces/shop", "/a/pods/shop/web", "/a/services/specs/shop/web",
                          "/a/example.com/widgets/shop/w"})
    EXPECT_EQ(namespace_of(key, "/a/"), "shop") << key;
  for (const char* key : {"/a", "/a/", "/a/minions/shop", "/a/services/shop/web",
                          "/a/example.com/shop/w", "/a/pods/shop/web/x", "/ab/pods/shop/web"})
    EXPECT_EQ(namespace_of(key, "/a/"), "") << key;
  EXPECT_EQ(namespace_of("/a/pods/shop/" + std::string(1000, 'x') + "/y", "/a/"), "");
}

// Reports and `encryption inspect` were released with different names for these.
TEST(Keys, KeepsBothSpellings) {
  EXPECT_EQ(resource_name("/registry/deployments/"), "deployments");
  EXPECT_EQ(resource_of("/registry/deployments/a/b", "/registry/"), "deployments.apps");
  EXPECT_EQ(resource_name("/openshift.io/useridentities/"), "useridentities");
  EXPECT_EQ(resource_of("/openshift.io/useridentities/a", "/openshift.io/"),
            "identities.user.openshift.io");
}

TEST(Resources, EachIsFoundByItsDirectory) {
  for (const Resource& each : built_in_resources())
    EXPECT_EQ(resource_in(each.directory).name, each.name);
  EXPECT_EQ(built_in_resources().back().name, "identities");
  EXPECT_EQ(resource_in("").scope, Resource::kUnlisted);
}

TEST(Resources, KeysTellWhatTheyHold) {
  const std::pair<const char*, const char*> cases[] = {
      {"/registry/secrets/default/a", "secrets"},
      {"/registry/services/specs/default/a", "services"},
      {"/registry/services/endpoints/default/a", "endpoints"},
      {"/registry/deployments/default/a", "deployments.apps"},
      {"/registry/example.com/widgets/default/a", "widgets.example.com"},
      {"/registry/ranges/serviceips", "/registry/ranges/"},
      {"/registry/health", "/registry/"},
      {"/registryother/secrets/a", "/registryother/"},
      {"/calico/v3/a", "/calico/"},
      {"/registry", ""},
      {"compact_rev_key", ""},
      {"", ""},
  };
  for (const auto& [key, resource] : cases) {
    EXPECT_EQ(resource_of(key, "/registry/"), resource) << key;
  }
  EXPECT_EQ(resource_of("/secrets/a", "/"), "secrets");
}

}  // namespace
}  // namespace keelson::kubernetes
