// Idempotency keys, and signatures as specified by https://www.standardwebhooks.com.
#pragma once

#include <cstdint>
#include <initializer_list>
#include <string>
#include <string_view>
#include <vector>

namespace rowq::handlers::post {

// Returns 32 hexadecimal digits of a SHA-256 hash that depends on each part and its length.
// Workers of different versions must agree on it, so it must not change.
[[nodiscard]] std::string idempotency_key(std::initializer_list<std::string_view> parts);

// Thread safe.
class Signer {
public:
    // `secrets` is one secret or, during a rotation, several separated by whitespace. Each is base64,
    // optionally after "whsec_". Throws UsageError, without quoting them, if one is malformed.
    explicit Signer(const std::string& secrets);

    // Returns the value of the webhook-signature header.
    [[nodiscard]] std::string sign(
        std::string_view id, std::int64_t timestamp, std::string_view body) const;

private:
    std::vector<std::vector<unsigned char>> keys_;
};

} // namespace rowq::handlers::post
