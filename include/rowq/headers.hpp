// The headers attached to a job when it is pushed.
#pragma once

#include <rowq/codec.hpp>

#include <concepts>
#include <string>
#include <string_view>

namespace rowq {

/// A JSON object, built from JSON text or from any type that DefaultCodec encodes as one. With
/// <rowq/json.hpp>, that includes nlohmann::json and your own structs.
class Headers {
public:
    /// Copies JSON text or encodes a value. Publisher::push() checks that it is a JSON object.
    template <class T>
    requires(!std::same_as<T, Headers>) Headers(const T& headers)
        : text_(text_of(headers)) {} // NOLINT(google-explicit-constructor)

    /// Returns the JSON text.
    [[nodiscard]] const std::string& text() const noexcept { return text_; }

    /// Compares the texts.
    bool operator==(const Headers&) const = default;

private:
    template <class T>
    [[nodiscard]] static std::string text_of(const T& headers) {
        if constexpr (std::convertible_to<const T&, std::string_view>)
            return std::string(std::string_view(headers));
        else
            return DefaultCodec<T>{}.encode(headers);
    }

    std::string text_;
};

} // namespace rowq
