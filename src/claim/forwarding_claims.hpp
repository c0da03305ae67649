// A base for classes that add something to another Claims.
#pragma once

#include "claim/claims.hpp"

#include <utility>

namespace rowq::detail::claim {

// Passes on every call except the two that claim jobs.
class ForwardingClaims : public Claims {
public:
    explicit ForwardingClaims(std::unique_ptr<Claims> inner) noexcept : inner_(std::move(inner)) {}

    [[nodiscard]] std::size_t max_prefetch() const noexcept final { return inner_->max_prefetch(); }
    void settle(FinishedJob finished, bool flush_now) final {
        inner_->settle(std::move(finished), flush_now);
    }
    void settle_batch(std::vector<FinishedJob> batch, bool flush_now) final {
        inner_->settle_batch(std::move(batch), flush_now);
    }
    void release(ClaimedJob& held, bool unstarted) final { inner_->release(held, unstarted); }
    void wake(std::string_view group) final { inner_->wake(group); }
    void poll_all_groups() final { inner_->poll_all_groups(); }
    void recover_expired_jobs() final { inner_->recover_expired_jobs(); }
    void abandon() noexcept final { inner_->abandon(); }

protected:
    [[nodiscard]] Claims& inner() const noexcept { return *inner_; }

private:
    const std::unique_ptr<Claims> inner_;
};

} // namespace rowq::detail::claim
