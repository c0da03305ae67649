#include "handlers/post/signing.hpp"

#include "handlers/usage_error.hpp"

#include <fmt/format.h>
#include <fmt/ranges.h>
#include <openssl/evp.h>
#include <openssl/hmac.h>
#include <openssl/sha.h>

#include <array>
#include <span>
#include <sstream>
#include <stdexcept>

namespace rowq::handlers::post {

namespace {

using Sha256 = std::array<unsigned char, SHA256_DIGEST_LENGTH>;

const unsigned char* unsigned_data(std::string_view text) {
    return reinterpret_cast<const unsigned char*>(text.data());
}

std::vector<unsigned char> decode_secret(std::string_view text) {
    constexpr std::string_view prefix = "whsec_";
    constexpr std::size_t min_bytes = 24, max_length = 1'024;
    if (text.starts_with(prefix)) text.remove_prefix(prefix.size());
    const auto digits = text.substr(0, text.find_last_not_of('=') + 1);
    const std::size_t padding = text.size() - digits.size(), bytes = digits.size() * 3 / 4;
    std::vector<unsigned char> key(text.size());
    if (bytes < min_bytes || text.size() > max_length || text.size() % 4 != 0 || padding > 2 ||
        digits.find_first_of("=-") != std::string_view::npos ||
        EVP_DecodeBlock(key.data(), unsigned_data(text), static_cast<int>(text.size())) < 0)
        throw UsageError("the signing secret must be at least 24 bytes in base64; create one with "
                         "\"echo whsec_$(openssl rand -base64 32)\"");
    key.resize(bytes);
    return key;
}

std::string digest_in_base64(const Sha256& digest) {
    std::array<unsigned char, 2 * SHA256_DIGEST_LENGTH> text{};
    const int length = EVP_EncodeBlock(text.data(), digest.data(), SHA256_DIGEST_LENGTH);
    return {text.begin(), text.begin() + length};
}

} // namespace

std::string idempotency_key(std::initializer_list<std::string_view> parts) {
    std::string input;
    for (const auto part : parts)
        input.append(std::to_string(part.size())).append(":").append(part);
    Sha256 digest{};
    if (SHA256(unsigned_data(input), input.size(), digest.data()) == nullptr)
        throw std::runtime_error("OpenSSL cannot compute SHA-256");
    return fmt::format("{:02x}", fmt::join(std::span(digest).first(digest.size() / 2), ""));
}

Signer::Signer(const std::string& secrets) {
    std::istringstream words(secrets);
    for (std::string word; words >> word;) keys_.push_back(decode_secret(word));
    if (keys_.empty()) throw UsageError("the signing secret is empty");
}

std::string Signer::sign(std::string_view id, std::int64_t timestamp, std::string_view body) const {
    const auto content = fmt::format("{}.{}.{}", id, timestamp, body);
    std::string signatures;
    for (const auto& key : keys_) {
        Sha256 digest{};
        if (HMAC(
                EVP_sha256(), key.data(), static_cast<int>(key.size()), unsigned_data(content),
                content.size(), digest.data(), nullptr) == nullptr)
            throw std::runtime_error("OpenSSL cannot compute HMAC-SHA256");
        signatures.append(signatures.empty() ? "v1," : " v1,").append(digest_in_base64(digest));
    }
    return signatures;
}

} // namespace rowq::handlers::post
