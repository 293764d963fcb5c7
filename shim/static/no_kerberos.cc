// Debian's libpq calls GSSAPI and LDAP, which have no static libraries. Here each attempt fails at
// its first call, and libpq reports that. The types are those of RFC 2744.
#include <cstddef>
#include <cstdint>
#include <string_view>

#include "api/base/check.h"

namespace {

constexpr uint32_t kGssUnavailable = uint32_t{16} << 16;

struct GssBuffer {
  size_t length;
  const void* value;
};

}  // namespace

extern "C" {

const void* GSS_C_NT_HOSTBASED_SERVICE = nullptr;

// Without credentials, libpq does not try GSSAPI encryption.
uint32_t gss_acquire_cred(uint32_t* minor_status, ...) {
  *minor_status = 0;
  return kGssUnavailable;
}

// The start of a login.
uint32_t gss_import_name(uint32_t* minor_status, ...) {
  *minor_status = 0;
  return kGssUnavailable;
}

uint32_t gss_display_status(uint32_t*, uint32_t status, int, void*, uint32_t* more,
                            GssBuffer* out) {
  const std::string_view text = status == kGssUnavailable
                                    ? "the static keelson has no Kerberos"
                                    : "use another login method, the Debian package or the image";
  *out = {text.size(), text.data()};
  *more = 0;
  return 0;
}

uint32_t gss_release_buffer(uint32_t*, GssBuffer*) {
  return 0;
}

// The start of a look-up for pg_service.conf.
void* ldap_init(const char*, int) {
  return nullptr;
}

void keelson_after_refusal() {
  KEELSON_CHECK(false, "libpq stops at the first failure of GSSAPI or LDAP");
}

[[gnu::alias("keelson_after_refusal")]] void gss_delete_sec_context(), gss_init_sec_context(),
    gss_release_cred(), gss_release_name(), gss_unwrap(), gss_wrap(), gss_wrap_size_limit(),
    ldap_count_entries(), ldap_err2string(), ldap_first_entry(), ldap_get_values_len(),
    ldap_msgfree(), ldap_result(), ldap_search_st(), ldap_set_option(), ldap_simple_bind(),
    ldap_unbind(), ldap_value_free_len();
}
