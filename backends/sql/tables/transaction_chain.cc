#include "backends/sql/tables/transaction_chain.h"

#include <utility>

#include "absl/strings/str_cat.h"
#include "api/base/check.h"
#include "api/base/status.h"
#include "backends/sql/tables/bucket_rows.h"

namespace keelson::sql {

namespace {

constexpr std::string_view kTokenKey = "token";

absl::Status call(const std::function<absl::Status()>& hook) {
  return hook ? hook() : absl::OkStatus();
}

}  // namespace

TransactionChain::TransactionChain(Session& session, Options options)
    : session_(session), options_(std::move(options)) {
  KEELSON_CHECK(session.in_transaction(), "a chain begins with the lock held");
}

absl::Status TransactionChain::reserve(int64_t bytes) {
  if (bytes_ == 0 || fits(bytes)) {
    bytes_ += bytes;
    return absl::OkStatus();
  }
  KEELSON_RETURN_IF_ERROR(call(options_.before_commit));
  // The time tells this chain from an earlier one of the same owner.
  KEELSON_ASSIGN_OR_RETURN(const int64_t now, session_.query_integer("SELECT {now}"));
  const std::string token = absl::StrCat(options_.owner, " ", commits_, " ", now);
  KEELSON_RETURN_IF_ERROR(put_row(session_, kBucket, kTokenKey, token));
  KEELSON_RETURN_IF_ERROR(session_.commit());
  ++commits_;
  bytes_ = bytes;
  KEELSON_RETURN_IF_ERROR(call(options_.between));
  KEELSON_RETURN_IF_ERROR(session_.begin(Isolation::kReadCommitted));
  KEELSON_RETURN_IF_ERROR(session_.lock(true).status());
  KEELSON_ASSIGN_OR_RETURN(const std::string found, read_token(session_));
  if (found != token) return error(kConflict, "another process has taken over writing the tables");
  return call(options_.after_begin);
}

absl::Status TransactionChain::end() {
  return delete_row(session_, kBucket, kTokenKey);
}

absl::StatusOr<std::string> TransactionChain::read_token(Session& session) {
  KEELSON_ASSIGN_OR_RETURN(const std::optional<std::string> token,
                           read_row(session, kBucket, kTokenKey));
  return token.value_or("");
}

bool TransactionChain::is_owner(const std::string& token, int64_t owner) {
  return token.starts_with(absl::StrCat(owner, " "));
}

}  // namespace keelson::sql
