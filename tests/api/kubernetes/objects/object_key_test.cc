// Keys and kubectl's words for them.
#include "api/kubernetes/objects/object_key.h"

#include <gtest/gtest.h>

#include "api/kubernetes/resources.h"

namespace keelson::kubernetes {
namespace {

TEST(ObjectKeyTest, NamesObjectsAsKubectlDoes) {
  const std::pair<std::string, std::string> cases[] = {
      {"/registry/minions/n1", "node/n1"},
      {"/registry/services/specs/shop/web", "service/web in shop"},
      {"/registry/services/endpoints/shop/web", "endpoints/web in shop"},
      {"/registry/networkpolicies/shop/a", "networkpolicy/a in shop"},
      {"/registry/storageclasses/fast", "storageclass/fast"},
      {"/registry/example.com/databases/shop/db", "databases.example.com/db in shop"},
      {"/registry/apiextensions.k8s.io/customresourcedefinitions/a.b",
       "customresourcedefinition/a.b"},
      {"/registry/ofnextyear/shop/a", "ofnextyear/a in shop"},
      {"/tenant/a/pods/shop/web", "pod/web in shop"},
      {"/registry/masterleases/10.0.0.1", ""},
      {"/registry/pods/shop/a/b", ""},
      {"/registry/health", ""},
      {"/service/db/members/a", ""}};
  for (const auto& [key, name] : cases) {
    const std::optional<ObjectKey> object = parse_object_key(key, "/registry/");
    EXPECT_EQ(object ? object->describe() : "", name);
    EXPECT_EQ(object ? object->key() : key, key);
  }
}

TEST(ObjectKeyTest, TakesKubectlsWordsForAType) {
  const ObjectKey deployment{"/", "deployments", "shop", "web"};
  for (const char* type :
       {"deploy", "Deployment", "deployments", "deployment.apps", "deployments.v1.apps"})
    EXPECT_TRUE(is_of_type(deployment, type)) << type;
  for (const char* type : {"", "dep", "deployment.batch", "pod"})
    EXPECT_FALSE(is_of_type(deployment, type)) << type;
  EXPECT_TRUE(is_of_type({"/", "example.com/policies", "", "a"}, "policy.example.com"));
  EXPECT_FALSE(is_of_type({"/", "example.com/services", "", "a"}, "svc"));
  EXPECT_TRUE(is_built_in_type("crd"));
  EXPECT_FALSE(is_built_in_type("service.example.com"));
}

TEST(ObjectKeyTest, EveryPrintedTypeIsTakenBack) {
  for (const Resource& resource : built_in_resources()) {
    const ObjectKey object{"/", resource.directory, "", "a"};
    const std::string printed = object.type_and_name();
    EXPECT_TRUE(is_of_type(object, printed.substr(0, printed.find('/')))) << printed;
  }
}

}  // namespace
}  // namespace keelson::kubernetes
