// A transaction that somebody works in, statement by statement, until its owner ends it.
#pragma once

#include "db/connection.hpp"
#include "db/fork.hpp"

#include <rowq/detail/tx_state.hpp>

#include <atomic>
#include <functional>
#include <mutex>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace rowq::detail::db {

// Begins with the first statement. One that fails spoils it: PostgreSQL refuses the others anyway, and what holds there holds everywhere. Its
// owner may close it from any thread while another works in it, and settles then what was written.
class OpenTransaction final : public TxState {
public:
    // Asked once, with the first statement: a session within a transaction. It stays until the owner has closed this.
    using Begin = std::function<Connection&()>;

    explicit OpenTransaction(Begin begin) : begin_(std::move(begin)) {}

    [[nodiscard]] Answer run(std::string sql, std::vector<Value> parameters) override;
    [[nodiscard]] NativeSession native() override;

    // library: whose sessions the work is meant for. Throws `invalid_config` where this is another's.
    using Work = std::function<Results(Transaction&)>;
    Results run(std::string_view library, const Work& work);

    // What is to happen once it is committed; called by whoever has committed it.
    void after_commit(std::function<void()> act);
    void committed();

    // No statement begins from here on.
    void close() noexcept { closed_ = true; }

    // Its session was asked for.
    [[nodiscard]] bool lent() const noexcept { return lent_; }

    // A statement is under way, or waits for the session.
    [[nodiscard]] bool busy() {
        const std::unique_lock lock(mutex_, std::try_to_lock);
        return !lock.owns_lock();
    }

    // Whether there was any statement. Waits for one under way.
    [[nodiscard]] bool begun();

    // Throws unless all that was written is there to be committed.
    void check_whole();

private:
    template <class Act>
    auto within(const Act& act);
    [[nodiscard]] std::vector<Call> plan_as_usual(const Connection& session);

    OwningProcess process_;
    Begin begin_;
    std::mutex mutex_;
    std::atomic<bool> closed_{false};
    std::atomic<bool> lent_{false};
    Connection* session_ = nullptr;
    bool plans_as_usual_ = false;
    std::optional<Error> failure_;
    std::vector<std::function<void()>> after_commit_;
};

} // namespace rowq::detail::db
