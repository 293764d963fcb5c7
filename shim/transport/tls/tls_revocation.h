// The certificates that --client-crl-file takes back.
#pragma once

#include <openssl/x509.h>

#include <memory>
#include <string>
#include <vector>

namespace keelson::transport {

// Filled by load(), read-only and thread-safe afterwards. As for etcd the entries count, not the
// list's signature or dates; other than there a number counts for its issuer only, since others may
// have given the same one.
class RevocationLists {
 public:
  // One list in DER, or any number of them in PEM. "" or what is wrong with the file.
  std::string load(const std::string& file);
  // Is one of the certificates taken back that the peer sent, or an issuer of the chain that was
  // made of them? Roots that it did not send are trusted as they are. `store` is at the end of a
  // verification.
  bool revoke(X509_STORE_CTX* store) const;

 private:
  struct Free {
    void operator()(X509_CRL* list) const { X509_CRL_free(list); }
  };

  bool lists(X509* certificate) const;

  std::vector<std::unique_ptr<X509_CRL, Free>> lists_;
};

}  // namespace keelson::transport
