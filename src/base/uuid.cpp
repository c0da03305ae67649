#include "base/uuid.hpp"

#include <unistd.h>

#include <cerrno>
#include <charconv>
#include <system_error>

namespace rowq::detail {

Bytes random_uuid() {
    Bytes bytes(uuid_size);
    if (getentropy(bytes.data(), bytes.size()) != 0)
        throw std::system_error(errno, std::generic_category(), "cannot generate a UUID");
    bytes[6] = (bytes[6] & std::byte{0x0f}) | std::byte{0x40}; // version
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
