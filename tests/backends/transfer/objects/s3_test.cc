// The S3 store against scripted responses: the failures that real servers rarely show.
#include <numeric>

#include "backends/transfer/objects/s3_upload.h"
#include "tests/backends/transfer/objects/scripted_s3.h"

namespace keelson::objects {
namespace {

using namespace std::chrono_literals;
using Code = absl::StatusCode;
using testing::ElementsAre;
using testing::EndsWith;
using testing::HasSubstr;

TEST_F(ScriptedS3, AddressesAwsByHostName) {
  script_ = {{}, {200, "<ListBucketResult/>"}};
  const auto store = open("s3://b?region=eu-west-1");
  ASSERT_OK(store->put("a b/c", "x"));
  ASSERT_OK(store->list(""));
  EXPECT_THAT(request_lines(), ElementsAre("PUT https://b.s3.eu-west-1.amazonaws.com/a%20b/c",
                                           "GET https://b.s3.eu-west-1.amazonaws.com/"
                                           "?delimiter=%2F&encoding-type=url&list-type=2&prefix="));
  EXPECT_EQ(sent_[0].headers["host"], "b.s3.eu-west-1.amazonaws.com");
}

TEST_F(ScriptedS3, RetriesTransientErrors) {
  for (const Answer& failure :
       {Answer{0}, Answer{429}, Answer{502, "<html>Bad Gateway"}, Answer{504},
        error_answer(500, "InternalError"), error_answer(503, "SlowDown"),
        error_answer(400, "RequestTimeout"), error_answer(409, "OperationAborted")}) {
    script_ = {failure, {}};
    EXPECT_OK(open()->put("a", "body"));
    EXPECT_EQ(sent_.back().body, "body");
    EXPECT_TRUE(script_.empty());
  }
}

TEST_F(ScriptedS3, GivesUpAfterFiveAttemptsOrThirtySeconds) {
  const auto store = open();
  script_.assign(5, {0});
  EXPECT_THAT(store->put("a", "x"), Fails(Code::kUnavailable, "PutObject s3://b/p/a: connection"));
  ASSERT_EQ(pauses_.size(), 4u);
  EXPECT_TRUE(std::ranges::is_sorted(pauses_));
  const base::Duration total = std::accumulate(pauses_.begin(), pauses_.end(), base::Duration(0));
  EXPECT_TRUE(total >= 1500ms && total <= 3s);
  EXPECT_NE(sent_.front().headers["x-amz-date"], sent_.back().headers["x-amz-date"]);

  script_.assign(2, {.status = 0, .takes = 20s});
  EXPECT_THAT(store->remove("a"), Fails(Code::kUnavailable, "DeleteObject"));
  EXPECT_NE(pauses_[0], pauses_[4]);
}

TEST_F(ScriptedS3, PermanentErrorsSayWhatToDoAndAreNotRetried) {
  Answer moved = error_answer(301, "PermanentRedirect");
  moved.headers["x-amz-bucket-region"] = "eu-west-1";
  const std::tuple<Answer, Code, const char*> cases[] = {
      {error_answer(404, "NoSuchKey"), Code::kNotFound, "s3://b/p/a"},
      {error_answer(404, "NoSuchBucket"), Code::kFailedPrecondition, "create the bucket"},
      {{404, "not found"}, Code::kFailedPrecondition, "serves the S3 API"},
      {moved, Code::kFailedPrecondition, "set region=eu-west-1"},
      {error_answer(400, "AuthorizationHeaderMalformed", "<Region>us-west-2</Region>"),
       Code::kFailedPrecondition, "set region=us-west-2"},
      {{307}, Code::kFailedPrecondition, "check the region and the endpoint"},
      {error_answer(403, "RequestTimeTooSkewed"), Code::kFailedPrecondition, "clock"},
      {error_answer(403, "AccessDenied"), Code::kPermissionDenied, "permissions"},
      {error_answer(400, "ExpiredToken"), Code::kUnauthenticated, "renew"},
      {{507}, Code::kResourceExhausted, "HTTP 507"}};
  for (const auto& [answer, code, text] : cases) {
    script_ = {answer};
    EXPECT_THAT(read_all(*open(), "a"), Fails(code, text));
  }
}

// Backups are deleted to make room after ResourceExhausted.
TEST_F(ScriptedS3, AFullBucketIsResourceExhaustedButThrottlingIsNot) {
  for (const Answer& full :
       {Answer{507}, error_answer(507, "XMinioStorageFull"),
        error_answer(400, "XMinioAdminBucketQuotaExceeded"), error_answer(403, "QuotaExceeded")}) {
    script_ = {full};
    EXPECT_THAT(open()->put("a", "x"), Fails(Code::kResourceExhausted, "PutObject"));
  }
  for (const Answer& throttled :
       {Answer{429}, error_answer(429, "QuotaExceeded"), error_answer(503, "QuotaExceeded"),
        error_answer(503, "SlowDown"), error_answer(400, "KMS.ThrottlingException")}) {
    script_.assign(5, throttled);
    EXPECT_THAT(open()->put("a", "x"), Fails(Code::kUnavailable, "PutObject"));
  }
}

TEST_F(ScriptedS3, APutHasAChecksumAndTheConfiguredEncryptionHeaders) {
  script_ = {error_answer(403, "AccessDenied"), error_answer(400, "BadDigest"), {}};
  EXPECT_THAT(open()->put("a", "abc"), Fails(Code::kPermissionDenied, "requires sse="));
  EXPECT_FALSE(sent_[0].headers.contains("x-amz-server-side-encryption"));
  ASSERT_OK(open("s3://b?endpoint=http://s3.test&sse=AES256")->put("a", "abc"));
  Headers& headers = sent_.back().headers;
  EXPECT_EQ(headers["content-md5"], "kAFQmDzST7DWlj99KOF/cg==");  // the example of RFC 1321
  EXPECT_EQ(headers["x-amz-server-side-encryption"], "AES256");
  EXPECT_FALSE(headers.contains("x-amz-server-side-encryption-aws-kms-key-id"));
}

TEST_F(ScriptedS3, SaysWhyALockedObjectStays) {
  script_ = {error_answer(409, "FileImmutable")};
  EXPECT_THAT(open()->remove("a"), Fails(Code::kPermissionDenied, "the bucket's retention"));
}

// A server that does not encode keys lists them in malformed XML.
TEST_F(ScriptedS3, ForeignKeysDoNotSpoilAListing) {
  std::string page;
  for (const std::string key :
       {"a\x01", "b&#x1;", "c&#0;", "d\xff", "e\uffff", "..", "/", "&#228;%"})
    page += "<Contents><Key>p/" + key + "</Key><Size>1</Size></Contents>";
  for (const std::string encoding : {"", "<EncodingType>url</EncodingType>"}) {
    script_ = {{200, "<ListBucketResult>" + encoding + page + "</ListBucketResult>"}};
    EXPECT_THAT(open()->list("").value().objects, ElementsAre(ObjectInfo{"\u00e4%", 1}));
  }
}

TEST_F(ScriptedS3, ErrorsAreOneShortLineWithoutSecrets) {
  variables_["AWS_SESSION_TOKEN"] = "my/token";
  script_ = {error_answer(
      400, "Bad",
      "<Message>very/secret\nmy/token my%2Ftoken " + std::string(9000, 'x') + "</Message>")};
  const std::string message = error_message(open()->put("a", "x"));
  EXPECT_THAT(message, HasSubstr("[redacted] [redacted] [redacted] xxx"));
  EXPECT_LT(message.size(), 500u);
}

TEST_F(ScriptedS3, AWebPageIsNeitherAStoredObjectNorAnEmptyListing) {
  const Answer page{200, "<html></html>", {}};
  script_ = {page};
  EXPECT_THAT(open()->put("a", "x"), Fails(Code::kFailedPrecondition, "serves the S3 API"));
  script_.assign(5, page);
  EXPECT_THAT(open()->list("").status(), Fails(Code::kUnavailable, "serves the S3 API"));
}

TEST_F(ScriptedS3, ListsEncodedAndPlainPages) {
  script_ = {{200,
              "<ListBucketResult><EncodingType>url</EncodingType><IsTruncated>true</IsTruncated>"
              "<NextContinuationToken>a+b=</NextContinuationToken>"
              "<Contents><Key>p/f/</Key><Size>0</Size></Contents>"
              "<Contents><Key>p%2Ff%2Fa+b%2B</Key><Size>5000000000</Size></Contents>"
              "<CommonPrefixes><Prefix>p/f/d/</Prefix></CommonPrefixes></ListBucketResult>"},
             {200,
              "<ListBucketResult><IsTruncated>true</IsTruncated>"
              "<NextContinuationToken>empty</NextContinuationToken></ListBucketResult>"},
             {200,
              "<ListBucketResult><IsTruncated>false</IsTruncated>"
              "<CommonPrefixes><Prefix>p/f/d/</Prefix></CommonPrefixes>"
              "<Contents><Key>p/f/e+%2B&amp;</Key><Size>1</Size></Contents></ListBucketResult>"}};
  const Listing listing = open()->list("f").value();
  EXPECT_THAT(listing.objects,
              ElementsAre(ObjectInfo{"a b+", 5'000'000'000}, ObjectInfo{"e+%2B&", 1}));
  EXPECT_THAT(listing.folders, ElementsAre("d"));
  EXPECT_EQ(sent_[1].line,
            "GET http://s3.test/b?continuation-token=a%2Bb%3D&delimiter=%2F&encoding-type=url&"
            "list-type=2&prefix=p%2Ff%2F");
}

TEST_F(ScriptedS3, RejectsAListingThatLoopsOrLeavesThePrefix) {
  script_.assign(2, {200, "<ListBucketResult><IsTruncated>true</IsTruncated></ListBucketResult>"});
  EXPECT_THAT(open()->list("").status(), Fails(Code::kFailedPrecondition, "next page"));
  script_ = {{200, "<ListBucketResult><Contents><Key>q/a</Key></Contents></ListBucketResult>"}};
  EXPECT_THAT(open()->list("").status(), Fails(Code::kFailedPrecondition, "Key"));
}

Answer broken_download(const std::string& body, int size) {
  return {200, body, {{"etag", "\"v1\""}, {"content-length", std::to_string(size)}}, true};
}

Answer broken_range(const std::string& body, int from) {
  const std::string range = "bytes " + std::to_string(from) + "-9/10";
  return {206, body, {{"etag", "\"v1\""}, {"content-range", range}}, true};
}

TEST_F(ScriptedS3, ADownloadResumesForAsLongAsItMakesProgress) {
  script_ = {broken_download("012", 10)};
  for (int at = 3; at < 10; ++at) script_.push_back(broken_range(std::to_string(at), at));
  EXPECT_EQ(read_all(*open(), "a").value(), "0123456789");
  EXPECT_EQ(sent_[1].headers["range"], "bytes=3-");
  EXPECT_EQ(sent_[1].headers["if-match"], "\"v1\"");
}

TEST_F(ScriptedS3, ADownloadRepeatsNothingIfTheServerIgnoresTheRange) {
  script_ = {broken_download("012", 10), broken_download("01", 10), {200, "0123456789"}};
  EXPECT_EQ(read_all(*open(), "a").value(), "0123456789");
}

TEST_F(ScriptedS3, ADownloadNeverMixesVersionsOrOffsets) {
  const std::tuple<Answer, Code, const char*> cases[] = {
      {error_answer(412, "PreconditionFailed"), Code::kAborted, "replaced"},
      {{200, "abcdefghij", {{"etag", "\"v2\""}}}, Code::kAborted, "replaced"},
      {broken_range("456789", 4), Code::kFailedPrecondition, "Content-Range"}};
  for (const auto& [answer, code, text] : cases) {
    script_ = {broken_download("012", 10), answer};
    EXPECT_THAT(read_all(*open(), "a"), Fails(code, text));
  }
  script_ = {{200, "012", {}, true}};  // without an ETag
  EXPECT_THAT(read_all(*open(), "a"), Fails(Code::kUnavailable, "reset"));
}

TEST(PartSize, StaysWithinTheLimitsOfS3) {
  constexpr uint64_t kMiB = 1 << 20, kTiB = kMiB << 20;
  for (const uint64_t size : {uint64_t{0}, 80'000 * kMiB, 80'000 * kMiB + 1, kTiB, 5 * kTiB}) {
    const uint64_t part = part_size_for(size).value();
    EXPECT_TRUE(part >= 5 * kMiB && part <= 5120 * kMiB && part * 10'000 >= size) << size;
  }
  EXPECT_EQ(part_size_for(80'000 * kMiB).value(), 8 * kMiB);
  EXPECT_THAT(part_size_for(5 * kTiB + 1), Fails(Code::kInvalidArgument, "5 TiB"));
}

class Multipart : public ScriptedS3 {
 protected:
  static constexpr size_t kSize = (8 << 20) + 3;

  // Uploads two parts; `answers` follow those to the parts.
  absl::Status upload(const std::vector<Answer>& answers) {
    sent_.clear();
    script_ = {{200,
                "<InitiateMultipartUploadResult><UploadId>u/1</UploadId>"
                "</InitiateMultipartUploadResult>"},
               {200, "", {{"etag", "\"e1\""}}},
               {200, "", {{"etag", "\"e2\""}}}};
    script_.insert(script_.end(), answers.begin(), answers.end());
    const auto store = open("s3://b/p?endpoint=http://s3.test&sse-kms-key-id=alias/k");
    const auto object = store->upload("a", kSize).value();
    KEELSON_RETURN_IF_ERROR(object->append(std::string(kSize, 'x')));
    return object->commit();
  }
};

TEST_F(Multipart, RetriesACompletionThatFailsAfterStatus200) {
  Answer late_error = error_answer(200, "InternalError");
  late_error.body.insert(0, "  \n ");
  ASSERT_OK(upload({late_error, {200, "   "}, {200, " <CompleteMultipartUploadResult/>"}}));
  EXPECT_EQ(sent_[1].line, "PUT http://s3.test/b/p/a?partNumber=1&uploadId=u%2F1");
  EXPECT_EQ(sent_[1].body.size(), 8u << 20);
  EXPECT_EQ(sent_[2].body, "xxx");
  EXPECT_THAT(sent_.back().body,
              HasSubstr("<Part><PartNumber>1</PartNumber><ETag>\"e1\"</ETag></Part>"
                        "<Part><PartNumber>2</PartNumber><ETag>\"e2\"</ETag></Part>"));
}

TEST_F(Multipart, AsksForEncryptionAtTheStartAndSendsAChecksumWithEachPart) {
  ASSERT_OK(upload({{200, "<CompleteMultipartUploadResult/>"}}));
  EXPECT_EQ(sent_[0].headers["x-amz-server-side-encryption"], "aws:kms");
  EXPECT_EQ(sent_[0].headers["x-amz-server-side-encryption-aws-kms-key-id"], "alias/k");
  EXPECT_EQ(sent_[1].headers["content-md5"], md5_base64(sent_[1].body));
  EXPECT_EQ(sent_[2].headers["content-md5"], "9WGq9u8L8U1CCLtGpMyzrQ==");
  for (size_t i = 1; i < sent_.size(); ++i)
    EXPECT_FALSE(sent_[i].headers.contains("x-amz-server-side-encryption")) << sent_[i].line;
}

TEST_F(Multipart, IsAbortedAfterAPermanentErrorInsideStatus200) {
  EXPECT_THAT(upload({error_answer(200, "InvalidPart"), {204}}),
              Fails(Code::kFailedPrecondition, "InvalidPart"));
  EXPECT_EQ(sent_.back().line, "DELETE http://s3.test/b/p/a?uploadId=u%2F1");
}

TEST_F(Multipart, ALostCompletionCountsOnlyIfTheObjectIsThisUpload) {
  const std::string tag = "x-amz-meta-keelson-upload";
  const Answer gone = error_answer(404, "NoSuchUpload");
  const Answer other{200, "", {{"content-length", std::to_string(kSize)}, {tag, "other"}}};
  EXPECT_THAT(upload({{0}, gone, other, gone}), Fails(Code::kAborted, "NoSuchUpload"));
  EXPECT_THAT(upload({{0}, gone, {404}, gone}), Fails(Code::kAborted, "NoSuchUpload"));
  on_request_ = [&] {
    if (sent_.back().line.starts_with("HEAD")) script_.front().headers[tag] = sent_[0].headers[tag];
  };
  EXPECT_OK(upload({{0}, gone, other}));
}

std::string listed_upload(const std::string& key, const std::string& id, const std::string& time) {
  return "<Upload><Key>" + key + "</Key><UploadId>" + id + "</UploadId><Initiated>" + time +
         "</Initiated></Upload>";
}

TEST_F(ScriptedS3, AbortsOnlyOldUploadsOnEveryPage) {
  const std::string old = "2019-12-19T22:00:00.000Z";  // the clock says 2019-12-20T01:00:00Z
  script_ = {
      {200,
       "<ListMultipartUploadsResult><EncodingType>url</EncodingType>"
       "<IsTruncated>true</IsTruncated><NextKeyMarker>p/a+b</NextKeyMarker>"
       "<NextUploadIdMarker>2</NextUploadIdMarker>" +
           listed_upload("p/a+b", "1", old) + listed_upload("p/a+b", "2", "2019-12-20T00:30:00Z") +
           "</ListMultipartUploadsResult>"},
      {200, "<ListMultipartUploadsResult>" + listed_upload("p/c", "3", old) +
                listed_upload("other", "4", old) + listed_upload("p/no-id", "", old) +
                listed_upload("p/no-time", "5", "") + "</ListMultipartUploadsResult>"},
      {200, "<ListPartsResult/>"},
      error_answer(404, "NoSuchUpload"),
      {204}};
  ASSERT_OK(open()->abort_stale_uploads("", 1h));
  EXPECT_THAT(request_lines(),
              ElementsAre(EndsWith("?encoding-type=url&prefix=p%2F&uploads="),
                          EndsWith("key-marker=p%2Fa%20b&prefix=p%2F&upload-id-marker=2&uploads="),
                          "GET http://s3.test/b/p/no-time?max-parts=1&uploadId=5",
                          "DELETE http://s3.test/b/p/a%20b?uploadId=1",
                          "DELETE http://s3.test/b/p/c?uploadId=3"));
}

TEST_F(ScriptedS3, LeavesTheUploadsOfOthers) {
  std::string page = "<ListMultipartUploadsResult><EncodingType>url</EncodingType>";
  for (const char* key : {"p/a%0Ab", "p/../a", "p/denied", "p/z%FF"})
    page += listed_upload(key, "1", "2001-01-01T00:00:00Z");
  script_ = {
      {200, page + "</ListMultipartUploadsResult>"}, error_answer(403, "AccessDenied"), {204}};
  EXPECT_OK(open()->abort_stale_uploads("", 1h));
  EXPECT_THAT(request_lines(),
              ElementsAre(testing::_, HasSubstr("p/denied?"), HasSubstr("p/z%FF?")));
}

TEST(Xml, RejectsEntitiesDeepNestingAndTruncation) {
  EXPECT_EQ(parse_xml("<s:a xmlns:s='urn:x'><s:b>&lt;&#65;</s:b></s:a>").value()["b"].text, "<A");
  EXPECT_FALSE(parse_xml("<!DOCTYPE a [<!ENTITY e 'x'>]><a>&e;</a>"));
  EXPECT_FALSE(parse_xml("<a><b></b>"));
  std::string deep = "<a/>";
  for (int depth = 1; depth < 40; ++depth) {
    EXPECT_EQ(parse_xml(deep).has_value(), depth < 32) << depth;
    deep = "<a>" + deep + "</a>";
  }
}

}  // namespace
}  // namespace keelson::objects
