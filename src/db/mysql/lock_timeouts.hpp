// Tracks a MySQL session's lock timeouts, so that they are sent only when they change.
#pragma once

#include "db/connection.hpp"

#include <fmt/format.h>

#include <algorithm>

namespace rowq::detail::db {

class MysqlLockTimeouts {
public:
    explicit MysqlLockTimeouts(std::chrono::milliseconds statement_timeout) noexcept
        : response_timeout_(
              std::max<std::chrono::milliseconds>(statement_timeout, slack + Seconds(1))) {}

    // The statement timeout, extended if the server's lock timeout could not fire before it.
    [[nodiscard]] std::chrono::milliseconds response_timeout() const { return response_timeout_; }

    void invalidate() noexcept { current_ = unknown; }

    // Returns the SET statement for the lock timeouts that `frame` needs, or empty if none is
    // needed. With `follows`, statements sent directly after a settlement keep its timeouts, so a
    // worker that alternates between settling and claiming does not have to switch them.
    [[nodiscard]] std::optional<std::string> update(const Frame& frame, bool follows) {
        if (frame.lock_wait != nullptr) {
            if (std::exchange(current_, retried) == retried) return std::nullopt;
            // The metadata lock timeout stays long: it applies to COMMIT, which is not retried.
            const auto metadata = std::chrono::floor<Seconds>(response_timeout_) - slack;
            return statement(1, std::min(metadata, Seconds(30)).count(), 0);
        }
        if (current_ == retried ? follows : !frame.begin) return std::nullopt;
        const auto seconds = std::chrono::ceil<Seconds>(frame.limits.lock).count();
        if (std::exchange(current_, seconds) == seconds) return std::nullopt;
        const std::string value = seconds == 0 ? "DEFAULT" : std::to_string(seconds);
        return statement(value, value, "DEFAULT");
    }

private:
    using Seconds = std::chrono::seconds; // both servers count whole seconds
    static constexpr Seconds slack{3};    // a timeout of one second can take two to fire
    static constexpr std::int64_t unknown = -1;
    static constexpr std::int64_t retried = -2; // the timeouts for Frame::lock_wait are in effect

    static std::string statement(const auto& row, const auto& metadata, const auto& total) {
        return fmt::format(
            "SET SESSION innodb_lock_wait_timeout = {}, lock_wait_timeout = {}"
            " /*M! , max_statement_time = {} */",
            row, metadata, total);
    }

    std::chrono::milliseconds response_timeout_;
    std::int64_t current_ = 0; // lock timeout in seconds, 0 (default), `unknown` or `retried`
};

} // namespace rowq::detail::db
