// Lets the application set up each connection before rowq uses it.
#pragma once

#include <rowq/detail/columns.hpp>
#include <rowq/detail/tx_state.hpp>
#include <rowq/rows.hpp>

#include <functional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace rowq {

/// A connection that rowq has just opened, passed to the hook of BrokerOptions::on_connect().
///
/// @par Lifetime
/// Valid until the hook returns.
/// @par Thread safety
/// Use only on the hook's thread.
class NewConnection {
public:
    NewConnection(const NewConnection&) = delete;
    NewConnection& operator=(const NewConnection&) = delete;

    /// Runs and commits one statement. Placeholders and values are the same as for Tx::run().
    /// @throws Error `database` or `schema` if the statement fails.
    template <class... Values>
    Rows run(std::string_view sql, const Values&... values) {
        return detail::Access::make<Rows>(run_(std::string(sql), detail::parameters(values...)));
    }

private:
    friend struct detail::Access;
    using Run = std::function<detail::StatementResult(std::string, std::vector<Value>)>;

    explicit NewConnection(Run runner) : run_(std::move(runner)) {}

    Run run_;
};

} // namespace rowq
