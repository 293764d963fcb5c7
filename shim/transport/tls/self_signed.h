// The certificate that --auto-tls makes where none is given.
#pragma once

#include <string>

#include "api/base/clock.h"
#include "api/base/file.h"
#include "api/base/log.h"
#include "shim/transport/server.h"

namespace keelson::transport {

// Where `options` has no certificate but a folder for one, gives it cert.pem and key.pem of that
// folder, which are made unless both are there: etcd's places, so either server goes on with what
// the other has made. They are never renewed, as by etcd, since clients may hold a copy: one that
// is out of date is named in a warning, and who removes it has a new one at the next start. "" or
// why there is none. Blocking; before any listen().
std::string provide_self_signed(TlsOptions& options, base::FileSystem& files,
                                const base::Clock& clock, base::Logger& logger);

}  // namespace keelson::transport
