// URLs, AWS config files, and responses of S3 and STS for fuzz_objects.
#include <initializer_list>
#include <string>

#include "tests/fuzz/objects_input.h"
#include "tests/fuzz/seeds/seeds.h"

namespace keelson::fuzz {
namespace {

std::string xml(const std::string& name, const std::string& content) {
  return "<" + name + ">" + content + "</" + name + ">";
}

std::string s3_result(const std::string& root, const std::string& content) {
  return "200\n\n <?xml version=\"1.0\"?><" + root + " xmlns=\"s3\">" + content + "</" + root + ">";
}

std::string s3_error(const std::string& head, const std::string& code) {
  const std::string message = "bad key " + std::string(kAwsSecret) + ".\n";
  return head + "\n\n" +
         xml("Error", xml("Code", code) + xml("Message", message) + xml("Region", "eu-west-1"));
}

void give_objects(const Sink& sink, ObjectsInput kind, std::initializer_list<std::string> pieces) {
  std::string input(1, static_cast<char>(kind));
  for (const std::string& piece : pieces) input += piece + kEndOfResponse;
  input.pop_back();
  sink("fuzz_objects", input);
}

void aws_config_seeds(const Sink& sink) {
  for (const char* url :
       {"s3://b.c/a%20b/?region=cn-north-1", "s3://b?endpoint=https://[::1]:443/s3&region=r&x=1",
        "s3://b?endpoint=http://h:9000/", "s3://id:key@b", "s3://b/..", "s3://b/%0a", "s3://b#",
        "s3:/b", "s3://-", "file:///a%20b", "file://a", "/a"}) {
    give_objects(sink, ObjectsInput::kConfig, {url});
  }
  for (const std::string settings :
       {"aws_access_key_id = id ; comment\naws_secret_access_key = key\naws_session_token = t",
        "aws_access_key_id = a b\naws_secret_access_key = key", "aws_access_key_id = id",
        "web_identity_token_file = /aws\nrole_arn = r", "web_identity_token_file = /x",
        "web_identity_token_file = /x\nrole_arn = r", "sso_session = s", "endpoint_url = x",
        "region = eusc-de\nservices = s\n[ services  s ]\ns3 =\n  endpoint_url = http://h"}) {
    give_objects(sink, ObjectsInput::kConfig, {"s3://b\n# comment\n[default]\n" + settings});
  }
}

}  // namespace

void objects_seeds(const Sink& sink) {
  using enum ObjectsInput;
  aws_config_seeds(sink);
  const std::string more = xml("IsTruncated", "true"), encoded = xml("EncodingType", "url");
  const std::string entries = xml("Contents", xml("Key", "a/b+%63") + xml("Size", "3")) +
                              xml("CommonPrefixes", xml("Prefix", "a/d/"));
  const std::string last_page = s3_result("ListBucketResult", entries);
  const std::string page =
      s3_result("ListBucketResult", encoded + entries + more + xml("NextContinuationToken", "t"));
  give_objects(sink, kList, {page, s3_error("503", "SlowDown"), last_page});
  give_objects(sink, kList, {page, page});
  give_objects(sink, kList, {"200\n\n<!DOCTYPE a><a/>", "", "404\n\n"});

  const std::string time = "2030-01-02T03:04:05Z";
  const std::string issued =
      xml("Credentials", xml("AccessKeyId", "id") + xml("SecretAccessKey", "key") +
                             xml("SessionToken", "session") + xml("Expiration", time));
  const std::string session = s3_result("AssumeRoleWithWebIdentityResponse",
                                        xml("AssumeRoleWithWebIdentityResult", issued));
  give_objects(sink, kListWithWebIdentity,
               {session, page, s3_error("400", "ExpiredToken"), session, last_page});

  const std::string start = "200\netag:e\ncontent-length:6\n\nabc";
  give_objects(sink, kRead, {start, "206\netag:e\ncontent-range:bytes 3-5/6\n\ndef"});
  give_objects(sink, kRead, {start, start, "206\netag:e\n\ndef"});
  give_objects(sink, kRead, {start, "200\netag:f\n\nabcdef"});
  give_objects(sink, kRead, {s3_error("404", "NoSuchKey")});
  give_objects(sink, kPut, {s3_error("200", "InternalError"), "200\netag:e\n\n"});
  for (const char* head : {"301\nx-amz-bucket-region:r", "307", "401", "403", "429", "507"})
    give_objects(sink, kRemove, {s3_error(head, "Other")});

  const std::string upload = xml("Key", "a/b") + xml("UploadId", "u");
  const std::string uploads =
      xml("Upload", upload + xml("Initiated", "2001-01-02T03:04:05.5Z")) + xml("Upload", upload);
  give_objects(sink, kAbort,
               {s3_result("ListMultipartUploadsResult", uploads + more + xml("NextKeyMarker", "k")),
                s3_result("ListPartsResult", xml("Part", xml("LastModified", time))),
                s3_result("ListMultipartUploadsResult", ""), s3_error("404", "NoSuchUpload")});
}

}  // namespace keelson::fuzz
