// Codecs convert between a stored payload and the type that a handler takes.
#pragma once

#include <rowq/value.hpp>

#include <cstddef>
#include <span>
#include <string>
#include <string_view>

namespace rowq {

namespace detail {
struct MissingCodec {}; // the base of DefaultCodec<T> if T has no codec

// Whether <rowq/json.hpp> is included where T is used. That header specialises it.
template <class T, class = void>
inline constexpr bool has_json_header = false;
} // namespace detail

/// The codec used when none is passed. Specialise it for your own types.
///
/// A codec has `T decode(std::string_view) const` and `encode(const T&) const`, which are called
/// concurrently. encode() returns a std::string to store text, Bytes to store bytes, or a Value
/// that holds either. decode() rejects a payload by throwing any std::exception;
/// Subscription::on_decode_error() then applies.
///
/// Supports std::string, Bytes, std::string_view and std::span<const std::byte> without conversion.
/// <rowq/json.hpp> adds every type that nlohmann-json can convert.
///
/// @par Lifetime
/// The bytes passed to decode() stay valid until the handler returns. If the handler takes a
/// `Delivery&&`, they stay valid until that is settled or destroyed.
template <class T>
struct DefaultCodec : detail::MissingCodec {
    DefaultCodec() {
        static_assert(
            !detail::has_json_header<T>,
            "no codec for this type: define its JSON conversion, as with NLOHMANN_DEFINE_TYPE_NON_INTRUSIVE_WITH_DEFAULT(Type, member1, member2) in the namespace of the type, or pass a codec");
        static_assert(
            detail::has_json_header<T>,
            "no codec for this type: include <rowq/json.hpp> and define its JSON conversion, include <rowq/bridges/protobuf.hpp> for a message, specialise rowq::DefaultCodec, or pass a codec");
    }
    // Declared only to prevent follow-up compiler errors after the static_assert.
    /// Converts a payload to T. Only specialisations define it.
    [[nodiscard]] T decode(std::string_view bytes) const;
    /// Converts T to a payload. Only specialisations define it.
    [[nodiscard]] std::string encode(const T& value) const;
};

/// Stores text unchanged.
template <>
struct DefaultCodec<std::string> {
    /// Returns a copy of the payload.
    [[nodiscard]] std::string decode(std::string_view bytes) const { return std::string(bytes); }
    /// Returns a copy of the text.
    [[nodiscard]] std::string encode(const std::string& text) const { return text; }
};

/// Stores bytes unchanged.
template <>
struct DefaultCodec<Bytes> {
    /// Returns a copy of the payload.
    [[nodiscard]] Bytes decode(std::string_view bytes) const {
        const auto* first = reinterpret_cast<const std::byte*>(bytes.data());
        return {first, first + bytes.size()};
    }
    /// Returns a copy of the bytes.
    [[nodiscard]] Bytes encode(const Bytes& bytes) const { return bytes; }
};

/// Stores text unchanged, and decodes without copying.
template <>
struct DefaultCodec<std::string_view> {
    /// Returns a view of the payload.
    [[nodiscard]] std::string_view decode(std::string_view bytes) const { return bytes; }
    /// Returns a copy of the text.
    [[nodiscard]] std::string encode(std::string_view text) const { return std::string(text); }
};

/// Stores bytes unchanged, and decodes without copying.
template <>
struct DefaultCodec<std::span<const std::byte>> {
    /// Returns a view of the payload.
    [[nodiscard]] std::span<const std::byte> decode(std::string_view bytes) const {
        return std::as_bytes(std::span(bytes));
    }
    /// Returns a copy of the bytes.
    [[nodiscard]] Bytes encode(std::span<const std::byte> bytes) const {
        return {bytes.begin(), bytes.end()};
    }
};

namespace detail {

// Whether a handler for T can tell nothing about a job's kind from its parameter, and so takes every kind.
// <rowq/json.hpp> adds nlohmann::json.
template <class T>
inline constexpr bool is_untyped_payload =
    !std::is_class_v<T> || std::is_same_v<T, std::string> || std::is_same_v<T, std::string_view> ||
    std::is_same_v<T, Bytes> || std::is_same_v<T, std::span<const std::byte>>;

// The type as which a T is read back from storage that does not outlive the call.
template <class T>
using OwningType = std::conditional_t<
    std::is_same_v<std::decay_t<T>, std::string_view> ||
        std::is_same_v<std::decay_t<T>, const char*> || std::is_same_v<std::decay_t<T>, char*>,
    std::string, std::conditional_t<std::is_same_v<T, std::span<const std::byte>>, Bytes, T>>;

template <class T>
[[nodiscard]] std::string encoded_bytes(const T& value) {
    if constexpr (std::is_same_v<OwningType<T>, std::string>) {
        return std::string(value);
    } else {
        Value encoded = DefaultCodec<T>{}.encode(value);
        if (const auto* bytes = std::get_if<Bytes>(&encoded))
            return {reinterpret_cast<const char*>(bytes->data()), bytes->size()};
        return std::get<std::string>(std::move(encoded));
    }
}

} // namespace detail

} // namespace rowq
