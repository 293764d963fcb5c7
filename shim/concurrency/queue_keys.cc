#include "shim/concurrency/queue_keys.h"

#include <charconv>
#include <iterator>

namespace keelson::concurrency {

namespace {

etcdserverpb::TxnRequest if_created(const std::string& key, Revision created) {
  etcdserverpb::TxnRequest txn;
  etcdserverpb::Compare& compare = *txn.add_compare();
  compare.set_key(key);
  compare.set_target(etcdserverpb::Compare::CREATE);
  compare.set_create_revision(created);
  return txn;
}

}  // namespace

std::string contender_key(const std::string& name, LeaseId lease) {
  char hex[17];  // with a sign, as Go prints a negative ID
  return name + "/" + std::string(hex, std::to_chars(hex, std::end(hex), lease, 16).ptr);
}

etcdserverpb::RangeRequest first_in_queue(const std::string& name) {
  etcdserverpb::RangeRequest range;
  range.set_key(name + "/");
  range.set_range_end(name + "0");  // the byte after '/'
  range.set_sort_target(etcdserverpb::RangeRequest::CREATE);
  range.set_sort_order(etcdserverpb::RangeRequest::ASCEND);
  range.set_limit(1);
  return range;
}

etcdserverpb::RangeRequest last_two_in_queue(const std::string& name, Revision revision) {
  etcdserverpb::RangeRequest range = first_in_queue(name);
  range.set_sort_order(etcdserverpb::RangeRequest::DESCEND);
  range.set_max_create_revision(revision);
  range.set_limit(2);
  range.set_keys_only(true);
  return range;
}

etcdserverpb::TxnRequest put_if_created(const std::string& key, Revision created,
                                        const std::string& value, LeaseId lease) {
  etcdserverpb::TxnRequest txn = if_created(key, created);
  etcdserverpb::PutRequest& put = *txn.add_success()->mutable_request_put();
  put.set_key(key);
  put.set_value(value);
  put.set_lease(lease);
  return txn;
}

etcdserverpb::TxnRequest delete_if_created(const std::string& key, Revision created) {
  etcdserverpb::TxnRequest txn = if_created(key, created);
  txn.add_success()->mutable_request_delete_range()->set_key(key);
  return txn;
}

}  // namespace keelson::concurrency
