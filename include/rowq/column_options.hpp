// Describes how an existing table stores times, attempts and job states.
#pragma once

#include <rowq/detail/access.hpp>
#include <rowq/detail/description.hpp>

#include <concepts>
#include <cstdint>
#include <optional>
#include <string_view>

namespace rowq {

/// The name of a time column and its format. A plain name means a timestamp in UTC; see
/// whole_seconds(), epoch_seconds() and epoch_milliseconds() for the others. Does not own the name.
struct TimeColumn {
    /// Names a timestamp column.
    template <std::convertible_to<std::string_view> Name>
    constexpr TimeColumn(const Name& column) : name(column) {}
    /// Names a column with the given format.
    constexpr TimeColumn(std::string_view column, TimeFormat stored_as)
        : name(column), format(stored_as) {}

    std::string_view name;                     ///< the column's name
    TimeFormat format = TimeFormat::timestamp; ///< how the column stores a time
};

/// Names a timestamp column without fractional seconds. Delays and leases are rounded up.
[[nodiscard]] constexpr TimeColumn whole_seconds(std::string_view column) {
    return {column, TimeFormat::whole_seconds};
}

/// Names an integer column of seconds since 1970. Delays and leases are rounded up.
[[nodiscard]] constexpr TimeColumn epoch_seconds(std::string_view column) {
    return {column, TimeFormat::epoch_seconds};
}

/// Names a 64-bit integer column of milliseconds since 1970.
[[nodiscard]] constexpr TimeColumn epoch_milliseconds(std::string_view column) {
    return {column, TimeFormat::epoch_milliseconds};
}

/// Marks an attempt column that is 0 in a new job, because it counts the attempts made so far.
struct FromZero {
    explicit FromZero() = default;
};
/// Pass it to Table::attempt(): `.attempt("attempts", rowq::from_zero)`.
inline constexpr FromZero from_zero{};

/// Marks a priority column whose larger values are more urgent.
struct LargestFirst {
    explicit LargestFirst() = default;
};
/// Pass it to Table::priority(): `.priority("priority", rowq::largest_first)`.
inline constexpr LargestFirst largest_first{};

/// Marks a locked_at column that keeps its value in a done job.
struct KeepAfterAck {
    explicit KeepAfterAck() = default;
};
/// Pass it to Table::locked_at(): `.locked_at("reserved_at", 5min, rowq::keep_after_ack)`.
inline constexpr KeepAfterAck keep_after_ack{};

/// One value of a status column: text (also for enums), an integer or a boolean.
class StatusValue {
public:
    /// Copies a text value. Table::status() rejects one of more than 64 bytes.
    template <std::convertible_to<std::string_view> Text>
    constexpr StatusValue(const Text& text) {
        if (!description_.text.fits(text))
            description_.kind = detail::StatusCode::too_long;
        else
            description_.text.assign(text);
    }
    /// Holds an integer or a boolean.
    template <std::integral Number>
    constexpr StatusValue(Number number) {
        description_.kind =
            std::same_as<Number, bool> ? detail::StatusCode::boolean : detail::StatusCode::integer;
        description_.number = static_cast<std::int64_t>(number);
    }

private:
    friend struct detail::Access;
    detail::StatusCode description_;
};

/// The status of a queued job: one value, or up to six, such as `{"available", "retryable"}`.
struct PendingValues {
    /// Copies the values.
    template <std::convertible_to<StatusValue> First, std::convertible_to<StatusValue>... Others>
    requires(sizeof...(Others) < detail::max_pending_values) constexpr PendingValues(
        const First& value, const Others&... more)
        : first(value), others{std::optional<StatusValue>(StatusValue(more))...} {}

    StatusValue first; ///< the value that rowq writes
    /// Further values of rows that run when they are due.
    std::array<std::optional<StatusValue>, detail::max_pending_values - 1> others;
};

/// What a status column contains in each state of a job. rowq ignores rows with any other value.
struct StatusValues {
    /// The job is queued, whether it is new or will be retried.
    PendingValues pending;
    /// A worker has claimed the job. rowq writes this value only if the table also has a lease
    /// column (Table::locked_at() or Table::locked_until()), which shows when the worker has died.
    /// With other strategies, the job stays `pending` until it is settled.
    std::optional<StatusValue> running = {};
    /// The job was acked or dropped. Its row is kept.
    StatusValue done;
    /// The job has failed for good. Its row is kept.
    std::optional<StatusValue> dead = {};
};

} // namespace rowq
