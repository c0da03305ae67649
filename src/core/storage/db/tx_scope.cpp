#include "core/storage/db/tx_scope.hpp"

#include <rowq/error.hpp>

#include <utility>

namespace rowq::detail::db {

thread_local const TxScope* TxScope::innermost_ = nullptr;

TxScope::TxScope(const Database& database, std::function<bool()> has_begun)
    : database_(database), has_begun_(std::move(has_begun)), outer_(innermost_) {
    innermost_ = this;
}

TxScope::~TxScope() { innermost_ = outer_; }

void TxScope::refuse_separate_write(const Database& database) {
    for (const auto* scope = innermost_; scope != nullptr; scope = scope->outer_) {
        if (&scope->database_ != &database || !scope->has_begun_()) continue;
        throw Error(
            ErrorCode::invalid_config,
            "this thread has a transaction open, whose rollback would not undo this call: pass "
            "the Tx as the first argument, as in push(tx, job). If the call must survive a "
            "rollback, make it before the first statement of the Tx");
    }
}

} // namespace rowq::detail::db
