// Runs a handler's statements in its transaction.
#include "core/storage/db/handler_transaction.hpp"

#include "core/storage/db/user_session.hpp"

#include <exception>
#include <utility>

namespace rowq::detail::db {

template <class Action>
auto HandlerTransaction::with_connection(const Action& action) {
    process_.check("transaction");
    const std::lock_guard lock(mutex_);
    if (closed_)
        throw Error(
            ErrorCode::transaction_escaped,
            "the transaction has ended because its handler returned or the job's claim was "
            "lost");
    if (failure_)
        throw Error(
            failure_->code(),
            "statement not run because the transaction had failed: " + failure_->text(),
            failure_->details());
    try {
        if (session_ == nullptr) session_ = &begin_();
        if (!session_->transaction_intact()) throw transaction_ended_error();
        return action(*session_);
    } catch (const Error& error) {
        failure_ = error;
        throw;
    } catch (const std::exception& error) {
        failure_ = Error(ErrorCode::database, error.what());
        throw;
    }
}

Results HandlerTransaction::run(std::string_view library, const Work& work) {
    return with_connection([&](Connection& session) {
        check_library(session.library(), library);
        Transaction transaction(session, {});
        auto results = work(transaction);
        // The handler may have kept the native handle, and expects its own settings there.
        if (native_in_use_) static_cast<void>(session.native());
        return results;
    });
}

StatementResult HandlerTransaction::run(std::string sql, std::vector<Value> parameters) {
    const Query query(std::move(sql));
    Call call{.query = &query, .parameters = std::move(parameters), .from_user = true};
    auto result = with_connection([&](Connection& session) {
        if (query.text().find('\0') != std::string::npos) // some drivers would cut the SQL there
            throw Error(ErrorCode::database, "the SQL contains a NUL byte; pass data as values");
        auto calls = planner_reset(session);
        calls.push_back(std::move(call));
        return session.run_user(calls);
    });
    return {std::move(result.column_names), result.affected, std::move(result.values)};
}

NativeSession HandlerTransaction::native() {
    return with_connection([&](Connection& session) {
        native_in_use_ = true;
        const auto calls = planner_reset(session);
        if (!calls.empty()) static_cast<void>(session.run_user(calls));
        return session.native();
    });
}

// Returns the calls that restore normal query planning before the user's first statement. Returns
// none after that.
std::vector<Call> HandlerTransaction::planner_reset(const Connection& session) {
    std::vector<Call> calls;
    if (std::exchange(planner_restored_, true)) return calls;
    for (const auto& query : session.planner_reset()) calls.push_back({&query, {}});
    return calls;
}

void HandlerTransaction::after_commit(std::function<void()> action) {
    const std::lock_guard lock(mutex_);
    after_commit_.push_back(std::move(action));
}

void HandlerTransaction::committed() {
    std::unique_lock lock(mutex_); // each job of a batch reports the commit
    const auto actions = std::exchange(after_commit_, {});
    lock.unlock();
    for (const auto& action : actions) action();
}

bool HandlerTransaction::begun() {
    const std::lock_guard lock(mutex_);
    return session_ != nullptr;
}

void HandlerTransaction::check_committable() {
    const std::lock_guard lock(mutex_);
    if (failure_)
        throw Error(
            failure_->code(),
            "cannot commit because a statement in the transaction had failed: " + failure_->text(),
            failure_->details());
    if (session_ != nullptr && !session_->transaction_intact()) throw transaction_ended_error();
}

} // namespace rowq::detail::db
