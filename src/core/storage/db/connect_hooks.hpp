// The application's callbacks for new connections.
#pragma once

#include "core/storage/db/connection.hpp"

#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace rowq {
class NewConnection;
}

namespace rowq::detail::db {

using OnConnect = std::function<void(NewConnection&)>;

struct ConnectHooks {
    OnConnect on_connect = {};
    std::function<std::string()> password = {};

    // Returns the password for one connection, or nothing if there is no callback. Throws
    // `connect`. `name` identifies the database in errors.
    [[nodiscard]] std::optional<std::string> fetch_password(std::string_view name) const;
};

// Runs on-connect hooks on one connection and records their statements. Not thread safe.
class SessionSetup {
public:
    explicit SessionSetup(Connection& connection) noexcept : connection_(connection) {}

    // Throws `connect`. Skips statements without a result set that an earlier hook has run here:
    // brokers share SQLite's write connection, and a second ATTACH would fail.
    void run(const OnConnect& hook, std::string_view name);

    // Repeats the recorded statements, after a reset of the session has undone them.
    void replay();
    [[nodiscard]] bool empty() const noexcept { return statements_.empty(); }

private:
    struct Statement {
        Query query;
        std::vector<Value> values;
        bool returns_rows = false;

        bool operator==(const Statement&) const = default;
    };

    Result execute(const Statement& statement);

    Connection& connection_;
    std::vector<Statement> statements_;
};

} // namespace rowq::detail::db
