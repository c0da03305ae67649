// Converts user-defined member types to and from column values in row mode.
#pragma once

#include <rowq/value.hpp>

#include <chrono>
#include <ratio>
#include <stdexcept>
#include <type_traits>

namespace rowq {

/// Adds row-mode support for a member type. Specialise it with two static functions:
/// - encode() converts T to a type that row mode supports, or to a Value.
/// - decode() converts that type back to T. It rejects a value by throwing any std::exception;
///   Subscription::on_decode_error() then applies.
///
/// Both functions are called concurrently.
template <class T>
struct ColumnCodec;

/// Stores an enum as its underlying integer. Write a specialisation to store it as text instead.
template <class T>
requires std::is_enum_v<T>
struct ColumnCodec<T> {
    using Number = std::underlying_type_t<T>; ///< the stored type
    /// Returns the enumerator's number.
    [[nodiscard]] static Number encode(T value) noexcept { return static_cast<Number>(value); }
    /// Returns the enum with this number, without checking that an enumerator has it.
    [[nodiscard]] static T decode(Number number) noexcept { return static_cast<T>(number); }
};

/// Stores a time point with a precision other than microseconds, such as std::chrono::sys_days.
/// Encoding rounds down to microseconds. Decoding fails if `Unit` cannot represent the value
/// exactly.
template <class Unit>
struct ColumnCodec<std::chrono::sys_time<Unit>> {
    using Instant = std::chrono::sys_time<Unit>; ///< the member's type

    /// Rounds down to microseconds.
    /// @throws std::out_of_range if a Timestamp cannot hold the time.
    [[nodiscard]] static Timestamp encode(Instant instant) {
        if constexpr (!finer) {
            if (instant > std::chrono::floor<Unit>(Timestamp::max()) ||
                instant < std::chrono::ceil<Unit>(Timestamp::min()))
                throw std::out_of_range("the time point is out of range for rowq::Timestamp");
        }
        return std::chrono::floor<Timestamp::duration>(instant);
    }
    /// Converts a stored time to `Unit`.
    /// @throws std::out_of_range if `Unit` cannot represent it exactly.
    [[nodiscard]] static Instant decode(Timestamp stored) {
        if constexpr (finer) {
            if (stored > std::chrono::floor<Timestamp::duration>(Instant::max()) ||
                stored < std::chrono::ceil<Timestamp::duration>(Instant::min()))
                throw std::out_of_range("the timestamp is out of range for the C++ type");
        }
        const auto instant = std::chrono::floor<Unit>(stored);
        if (std::chrono::floor<Timestamp::duration>(instant) != stored)
            throw std::out_of_range("the timestamp is more precise than the C++ type");
        return instant;
    }

private:
    static constexpr bool finer = std::ratio_less_v<typename Unit::period, std::micro>;
};

} // namespace rowq
