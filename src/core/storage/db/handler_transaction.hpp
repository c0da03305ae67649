// The transaction behind a Tx. A handler runs statements in it, and its owner ends it.
#pragma once

#include "core/storage/db/connection.hpp"
#include "core/storage/db/fork.hpp"

#include <rowq/detail/tx_state.hpp>

#include <atomic>
#include <functional>
#include <mutex>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace rowq::detail::db {

// Begins lazily with the first statement. After a statement fails, all later ones are rejected, so
// that every database behaves like PostgreSQL. The owner may call close() from any thread, even
// during a statement, and is then responsible for the commit or rollback.
class HandlerTransaction final : public TxState {
public:
    // Called once, for the first statement. Returns a connection with an open transaction, which
    // must stay valid until the owner has closed this object.
    using Begin = std::function<Connection&()>;

    explicit HandlerTransaction(Begin begin) : begin_(std::move(begin)) {}

    [[nodiscard]] StatementResult run(std::string sql, std::vector<Value> parameters) override;
    [[nodiscard]] NativeSession native() override;

    // Runs rowq's own statements. Throws `invalid_config` unless the connection uses the client
    // library `library`.
    using Work = std::function<Results(Transaction&)>;
    Results run(std::string_view library, const Work& work);

    // after_commit() registers a callback. The owner runs the callbacks by calling committed().
    void after_commit(std::function<void()> action);
    void committed();

    // Rejects all further statements.
    void close() noexcept { closed_ = true; }

    // True if native() has handed out the connection's handle.
    [[nodiscard]] bool native_in_use() const noexcept { return native_in_use_; }

    // True while a statement is running or waiting for the connection.
    [[nodiscard]] bool busy() {
        const std::unique_lock lock(mutex_, std::try_to_lock);
        return !lock.owns_lock();
    }

    // True if the transaction has begun. Blocks while a statement is running.
    [[nodiscard]] bool begun();

    // Throws if the writes cannot be committed because a statement failed or the transaction ended
    // early.
    void check_committable();

private:
    template <class Action>
    auto with_connection(const Action& action);
    [[nodiscard]] std::vector<Call> planner_reset(const Connection& session);

    OwningProcess process_;
    Begin begin_;
    std::mutex mutex_;
    std::atomic<bool> closed_{false};
    std::atomic<bool> native_in_use_{false};
    Connection* session_ = nullptr;
    bool planner_restored_ = false;
    std::optional<Error> failure_;
    std::vector<std::function<void()>> after_commit_;
};

} // namespace rowq::detail::db
