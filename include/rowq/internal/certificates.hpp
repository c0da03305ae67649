// Each operating system keeps its trusted certificates in another place, and a TLS library knows only
// the place of the system that it was built for. So rowq looks for them at run time.
#pragma once

#include <rowq/detail/api.hpp>

#include <string>

namespace rowq {

/// Where the certificates of trusted authorities are. A member is empty if there is no such place.
struct CertificateStore {
    std::string file;      ///< Certificates in PEM format.
    std::string directory; ///< Certificates under the names that `openssl rehash` gives them.
};

/// Returns the certificates that rowq trusts unless you name a CA file. If the environment has
/// `SSL_CERT_FILE` or `SSL_CERT_DIR`, it returns those. Otherwise it returns the first file that exists
/// among those of Debian, Red Hat, SUSE, Alpine and macOS. Thread safe.
[[nodiscard]] ROWQ_API CertificateStore system_certificates();

} // namespace rowq
