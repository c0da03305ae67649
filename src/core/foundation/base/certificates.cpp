#include <rowq/internal/certificates.hpp>

#include <unistd.h>

#include <cstdlib>

namespace rowq {

CertificateStore system_certificates() {
    const auto variable = [](const char* name) {
        const char* const value = std::getenv(name);
        return std::string(value == nullptr ? "" : value);
    };
    CertificateStore chosen{variable("SSL_CERT_FILE"), variable("SSL_CERT_DIR")};
    if (!chosen.file.empty() || !chosen.directory.empty()) return chosen;
    for (const char* const file : {
             "/etc/ssl/certs/ca-certificates.crt",                // Debian, Ubuntu, Arch, Alpine
             "/etc/pki/tls/certs/ca-bundle.crt",                  // Red Hat, Amazon Linux
             "/etc/pki/ca-trust/extracted/pem/tls-ca-bundle.pem", // Fedora
             "/etc/ssl/ca-bundle.pem",                            // SUSE
             "/etc/ssl/cert.pem",                                 // macOS
         }) {
        if (access(file, R_OK) == 0) return {file, {}};
    }
    return {};
}

} // namespace rowq
