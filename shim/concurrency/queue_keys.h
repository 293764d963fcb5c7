// etcd's layout of a lock or election (client/v3/concurrency): each contender has one key,
// NAME/LEASE, and the key with the lowest create revision wins. Pure.
#pragma once

#include <string>

#include "api/base/ids.h"
#include "api/proto/rpc.pb.h"

namespace keelson::concurrency {

std::string contender_key(const std::string& name, LeaseId lease);

// Reads the oldest key of the queue.
etcdserverpb::RangeRequest first_in_queue(const std::string& name);
// Reads the two newest keys created up to `revision`, newest first, without values.
etcdserverpb::RangeRequest last_two_in_queue(const std::string& name, Revision revision);

// Transactions that succeed if `key` has the create revision `created`; 0 means that it is absent.
etcdserverpb::TxnRequest put_if_created(const std::string& key, Revision created,
                                        const std::string& value, LeaseId lease);
etcdserverpb::TxnRequest delete_if_created(const std::string& key, Revision created);

}  // namespace keelson::concurrency
