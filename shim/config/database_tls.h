// A database on another host gets its password and the data only over TLS, unless the URL says
// otherwise. That holds for the URLs of Keelson's stores, in the server and the subcommands. kine's
// URLs keep the default of kine's drivers, which falls back to plaintext. Thread-safe.
#pragma once

#include <string>

#include "api/base/mysql_dsn.h"

namespace keelson::config {

// Adds sslmode=require to a libpq URI or keyword string that needs it. The hosts and a mode may
// also come from libpq's variables and service file, which this reads. A malformed `url` is
// returned as it is.
std::string with_tls_off_loopback(const std::string& url);

// The same for MySQL, with tls=skip-verify. Pure.
base::MysqlDsn with_tls_off_loopback(base::MysqlDsn dsn);

}  // namespace keelson::config
