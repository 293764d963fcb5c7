// The JSON mapping, with Protobuf's own as the reference. compat/gateway compares it with etcd's.
#include <gmock/gmock.h>
#include <google/protobuf/message.h>
#include <google/protobuf/util/json_util.h>
#include <gtest/gtest.h>

#include <memory>
#include <string>
#include <vector>

#include "api/base/wire.h"
#include "api/model/kv_codec.h"
#include "api/model/message_fields.h"
#include "shim/gateway/json_parser.h"
#include "shim/gateway/json_printer.h"
#include "shim/gateway/json_splitter.h"
#include "shim/gateway/routes.h"
#include "tests/support/seed.h"
#include "tests/support/seeded_random.h"
#include "tests/support/status.h"

namespace keelson::gateway {
namespace {

namespace protobuf = google::protobuf;
using Field = protobuf::FieldDescriptor;

const protobuf::Descriptor& api_type(const std::string& name) {
  return *protobuf::DescriptorPool::generated_pool()->FindMessageTypeByName("etcdserverpb." + name);
}

std::string random_wire(const protobuf::Descriptor& type, tests::SeededRandom& random, int depth) {
  std::string out;
  for (int i = 0; i < type.field_count() && depth > 0; ++i) {
    const Field& field = *type.field(i);
    for (uint64_t count = random.below(field.is_repeated() ? 4 : 2); count > 0; --count) {
      std::string bytes;
      if (field.type() == Field::TYPE_MESSAGE) {
        bytes = random_wire(*field.message_type(), random, depth - 1);
      } else if (field.type() == Field::TYPE_STRING) {
        while (random.chance(70)) bytes += "a\"\\/\n\x01é";
      } else if (field.type() == Field::TYPE_BYTES) {
        while (random.chance(95)) bytes += static_cast<char>(random.next());
      } else {
        base::wire::append_uint_present(out, field.number(),
                                        random.chance(50) ? random.below(3) : random.next());
        continue;
      }
      base::wire::append_message(out, field.number(), bytes);
    }
  }
  return out;
}

std::unique_ptr<protobuf::Message> decode(const protobuf::Descriptor& type,
                                          const std::string& wire) {
  std::unique_ptr<protobuf::Message> message(
      protobuf::MessageFactory::generated_factory()->GetPrototype(&type)->New());
  EXPECT_TRUE(message->ParseFromString(wire));
  return message;
}

std::string reference_json(const protobuf::Message& message, bool proto_names, bool verbose) {
  protobuf::util::JsonPrintOptions options;
  options.preserve_proto_field_names = proto_names;
  options.add_whitespace = options.always_print_enums_as_ints = verbose;
  std::string json;
  EXPECT_TRUE(protobuf::util::MessageToJsonString(message, &json, options).ok());
  return json;
}

TEST(Json, ParsesEveryRequestThatProtobufPrints) {
  tests::SeededRandom random(tests::run_seed());
  for (const Route& route : all_routes()) {
    const protobuf::Descriptor& type = *route.rpc->input_type();
    for (int round = 0; round < 30; ++round) {
      const auto message = decode(type, random_wire(type, random, 5));
      const std::string json = reference_json(*message, round % 2 == 0, round % 3 == 0);
      const auto parsed = parse_json(type, json);
      ASSERT_OK(parsed) << json;
      ASSERT_EQ(decode(type, *parsed)->DebugString(), message->DebugString());
    }
  }
}

TEST(Json, PrintsEveryResponseAsProtobufInAnySteps) {
  tests::SeededRandom random(tests::run_seed());
  for (const Route& route : all_routes()) {
    const protobuf::Descriptor& type = *route.rpc->output_type();
    for (int round = 0; round < 30; ++round) {
      const auto message = decode(type, random_wire(type, random, 5));
      const std::string wire = message->SerializeAsString();
      base::Payload payload;
      for (std::string_view rest = wire; !rest.empty();) {
        payload.tail.push_back({nullptr, rest.substr(0, random.below(20))});
        rest.remove_prefix(payload.tail.back().bytes.size());
      }
      JsonPrinter printer(type, std::move(payload));
      std::string json;
      while (!printer.done()) ASSERT_OK(printer.print(json.size() + random.between(1, 99), json));
      ASSERT_EQ(json, reference_json(*message, true, false));
    }
  }
}

TEST(Json, PrintsABoundedPieceOfALongList) {
  std::string wire, json;
  for (int i = 0; i < 1000; ++i) base::wire::append_message(wire, 2, "\x0a\x01k");
  JsonPrinter printer(api_type("RangeResponse"), base::Payload(wire));
  ASSERT_OK(printer.print(100, json));
  EXPECT_LT(json.size(), 120u);
  EXPECT_FALSE(printer.done());
}

TEST(Json, ReportsATruncatedResponse) {
  std::string json;
  JsonPrinter printer(api_type("RangeResponse"), base::Payload("\x12\x05\x0a"));
  EXPECT_TRUE(absl::IsInternal(printer.print(100, json)));
}

TEST(Json, ErrorsNameTheCauseButNoValue) {
  const auto error = [](const char* json) {
    return error_message(parse_json(api_type("PutRequest"), json));
  };
  EXPECT_EQ(error(R"({"key":"my secret"})"),
            "invalid value for bytes field key: expected a base64 string");
  EXPECT_EQ(error(R"({"lease":-9223372036854775809})"), "invalid value for int64 field lease");
  EXPECT_EQ(error(R"({"prev_kv":true,"prevKv":true})"), "duplicate field \"prevKv\"");
  EXPECT_EQ(error(R"({"key":"secret\q"})"),
            "invalid JSON at byte 16: invalid string: forbidden character after backslash");
}

TEST(Json, RejectsMessagesThatAreTooDeepForTheServices) {
  const auto parse_nested = [](std::string json) {
    for (int depth = 0; depth < model::kMaxMessageDepth; depth += 2) {
      json.insert(0, R"({"success":[{"request_txn":)").append("}]}");
    }
    return parse_json(api_type("TxnRequest"), json);
  };
  const auto deepest = parse_nested("{}");
  ASSERT_OK(deepest);
  model::TxnRequest txn;
  EXPECT_TRUE(model::decode(*deepest, txn));
  EXPECT_THAT(error_message(parse_nested(R"({"compare":[{}]})")),
              testing::HasSubstr("exceeded max depth"));
}

TEST(JsonSplitter, FindsObjectsWhereverPiecesEnd) {
  const std::vector<std::string> objects = {R"({"a":"}\"{\\"})", "{}", R"({ "b":[{},[]]})", "]"};
  const std::string body = " " + objects[0] + objects[1] + "\r\n" + objects[2] + objects[3] + "\n";
  for (size_t size = 1; size <= body.size(); ++size) {
    JsonSplitter splitter(14);
    std::vector<std::string> found;
    for (size_t at = 0; at < body.size(); at += size) {
      for (auto piece = std::string_view(body).substr(at, size); !piece.empty();) {
        const auto json = splitter.next(piece);
        ASSERT_OK(json);
        if (!json->empty()) found.push_back(*json);
      }
    }
    EXPECT_EQ(found, objects);
  }
}

}  // namespace
}  // namespace keelson::gateway
