#include "core/foundation/base/uuid.hpp"

#include "core/foundation/platform/system.hpp"

#include <algorithm>
#include <atomic>
#include <cerrno>
#include <charconv>
#include <chrono>
#include <system_error>

namespace rowq::detail {

namespace {

// The time in units of 1/4096 ms. Each call returns a larger number.
std::int64_t next_uuid_time() {
    static std::atomic<std::int64_t> last{0};
    const auto micros =
        std::chrono::system_clock::now().time_since_epoch() / std::chrono::microseconds(1);
    const std::int64_t now = micros / 1'000 * 4'096 + micros % 1'000 * 4;
    for (auto previous = last.load();;) {
        const auto next = std::max(now, previous + 1);
        if (last.compare_exchange_weak(previous, next)) return next;
    }
}

} // namespace

Bytes generate_uuid() {
    Bytes bytes(uuid_size);
    if (!platform::fill_with_random_bytes(bytes))
        throw std::system_error(errno, std::generic_category(), "cannot generate a UUID");
    const auto time = static_cast<std::uint64_t>(next_uuid_time());
    const std::uint64_t prefix = time >> 12U << 16U | 0x7000U | (time & 0xfffU); // with the version
    for (std::size_t i = 0; i < 8; ++i) bytes[i] = static_cast<std::byte>(prefix >> (56 - 8 * i));
    bytes[8] = (bytes[8] & std::byte{0x3f}) | std::byte{0x80}; // variant
    return bytes;
}

std::string format_uuid(std::string_view bytes) {
    constexpr std::string_view digits = "0123456789abcdef";
    std::string text;
    text.reserve(2 * bytes.size() + 4);
    for (std::size_t i = 0; i < bytes.size(); ++i) {
        if (bytes.size() == uuid_size && (i == 4 || i == 6 || i == 8 || i == 10)) text += '-';
        const auto byte = static_cast<unsigned char>(bytes[i]);
        text += digits[byte / 16U];
        text += digits[byte % 16U];
    }
    return text;
}

std::optional<Bytes> parse_uuid(std::string_view text) {
    Bytes bytes;
    bytes.reserve(uuid_size);
    for (; !text.empty(); text.remove_prefix(2)) {
        if (text.front() == '-') text.remove_prefix(1);
        if (text.size() < 2) return std::nullopt;
        unsigned char byte = 0;
        const char* const end = text.data() + 2;
        if (std::from_chars(text.data(), end, byte, 16).ptr != end) return std::nullopt;
        bytes.push_back(std::byte{byte});
    }
    return bytes;
}

} // namespace rowq::detail
