#include "core/engine/consume/loops/claim_errors.hpp"

#include <fmt/format.h>

#include <utility>

namespace rowq::detail::consume {

ClaimErrors::ClaimErrors(claim::TableLockGate& gate, Callbacks callbacks)
    : gate_(gate), callbacks_(std::move(callbacks)) {}

void ClaimErrors::claim_succeeded() {
    set_current("");
    conflicts_.store(0, std::memory_order_relaxed);
}

ClaimFailure ClaimErrors::claim_failed(const Error& error) {
    const ErrorCause cause = error.cause();
    if (cause == ErrorCause::conflict && ++conflicts_ <= max_quiet_conflicts)
        return ClaimFailure::conflict;
    set_current(error.what());
    if (cause == ErrorCause::lock_not_available && gate_.locked()) { // as during a migration
        warn_about_long_table_lock();
        return ClaimFailure::table_locked;
    }
    callbacks_.error(error);
    return cause == ErrorCause::read_only ? ClaimFailure::read_only : ClaimFailure::error;
}

void ClaimErrors::poll_found_nothing() { set_current(""); }

void ClaimErrors::poll_failed(const Error& error) {
    set_current(error.what());
    warn_about_long_table_lock();
}

void ClaimErrors::warn_about_long_table_lock() const {
    if (!gate_.should_warn()) return;
    callbacks_.warning(fmt::format(
        "another session has had the table locked for more than {} s, or holds another lock "
        "that claims or lease renewals need; look for long-running transactions",
        claim::TableLockGate::long_lock.count()));
}

void ClaimErrors::set_current(std::string_view text) {
    if (text.empty() && !failing_) return;
    const std::lock_guard lock(mutex_);
    current_ = text;
    failing_ = !text.empty();
}

std::string ClaimErrors::current() const {
    const std::lock_guard lock(mutex_);
    return current_;
}

} // namespace rowq::detail::consume
