// A parsed PostgreSQL connection URL.
#pragma once

#include "core/storage/db/url.hpp"

#include <chrono>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace rowq::detail::db {

using PgOptions = std::map<std::string, std::string>;

// Returns the name that libpq would look up for this attempt. Empty if it would not, and where only libpq knows
// the host or the order of its addresses.
[[nodiscard]] std::string host_to_resolve(const PgOptions& options);

// How long a connection keeps its server session. A proxy such as PgBouncer may assign another
// session to each transaction, and pass the previous one on to other clients.
enum class PoolMode : std::uint8_t { unknown, session, transaction };

class PostgresUrl : public ServerUrl {
public:
    // Throws `connect` if the URL is invalid. `statement_timeout` is the default for
    // tcp_user_timeout, which limits how long sent data may stay unacknowledged.
    PostgresUrl(std::string_view url, std::chrono::milliseconds statement_timeout);

    // The libpq options to try in order, each for one host. If libpq got all hosts at once, an
    // unresponsive first host would use up the whole timeout.
    [[nodiscard]] const std::vector<PgOptions>& attempts() const noexcept { return attempts_; }

    // Whether the URL has several hosts, of which a writable one is wanted. That is the default.
    [[nodiscard]] bool seeks_primary() const;

    // The timeout for each attempt, if the URL sets one.
    [[nodiscard]] std::optional<std::chrono::seconds> connect_timeout() const;

    // Whether a server must prove by SCRAM that it knows the password, before it gets anything that reveals it. That
    // applies if a host is remote, and the user has not chosen how to secure the connection.
    [[nodiscard]] bool needs_proof() const noexcept { return needs_proof_; }

    // rowq's own option pool_mode; `unknown` if the URL lacks it.
    [[nodiscard]] PoolMode pool_mode() const noexcept { return pool_mode_; }

private:
    std::vector<PgOptions> attempts_;
    PoolMode pool_mode_ = PoolMode::unknown;
    bool needs_proof_ = false;
};

} // namespace rowq::detail::db
