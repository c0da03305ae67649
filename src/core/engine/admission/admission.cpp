#include "core/engine/admission/admission.hpp"

#include <algorithm>
#include <utility>

namespace rowq::detail::admission {

using Reason = claim::ExcludedKeys::Reason;

Admitted Admission::claim(const Request& request) {
    end_exclusions();
    const auto paused = paused_groups();
    if (is_gated()) return gate_->claim(request, paused);
    return admit(sender_.claim({request.limit, request.stop, request.filter}, paused), paused);
}

std::optional<Admitted> Admission::settle_and_claim(
    claim::FinishedJob finished, const Request& request) {
    if (!can_share_round_trip()) {
        sender_.strategy().settle(std::move(finished));
        return std::nullopt;
    }
    const auto paused = paused_groups();
    auto claimed = sender_.settle_and_claim(
        std::move(finished), {request.limit, request.stop, request.filter}, paused);
    if (!claimed) return std::nullopt;
    return admit(std::move(*claimed), paused);
}

// The claim has left the paused groups out, but the database may compare their names differently.
Admitted Admission::admit(claim::ClaimResult claimed, const Names& paused) const {
    Admitted result{std::move(claimed)};
    if (paused.empty()) return result;
    bool admitted = true;
    for (auto& job : std::exchange(result.rows, {})) {
        const bool is_paused = paused.contains(job->content.queue);
        const bool follows_rejected = job->place > 0 && !admitted;
        admitted = !is_paused && !follows_rejected;
        result.evaded_filter |= is_paused;
        if (admitted)
            result.rows.push_back(std::move(job));
        else
            result.rejected.push_back(std::move(job));
    }
    return result;
}

Restrictions Admission::restrictions(Time now) const {
    auto restrictions = gate_ ? gate_->restrictions(now) : Restrictions();
    const std::lock_guard lock(mutex_);
    restrictions.open = !paused_ && !suspended_;
    restrictions.version += version_;
    return restrictions;
}

void Admission::wake() {
    sender_.strategy().wake();
    if (gate_) gate_->wake();
}

bool Admission::set_pauses(bool paused, const Names& groups) {
    const std::lock_guard lock(mutex_);
    if (paused == paused_ && groups == paused_groups_) return false;
    if (!std::ranges::includes(paused_groups_, groups) || (paused && !paused_)) ++version_;
    paused_ = paused;
    paused_groups_ = groups;
    return true;
}

void Admission::set_key_pause(const std::string& key, Time until) {
    sender_.strategy().excluded_keys().set(Reason::pause, key, until);
}

bool Admission::is_key_paused(const std::string& key) const {
    const auto& excluded = sender_.strategy().excluded_keys();
    return excluded.size() > 0 &&
           excluded.contains(Reason::pause, key, sender_.queue().timeline.now());
}

void Admission::look_at_key(const std::optional<std::string>& key) {
    auto& watch = sender_.strategy().key_watch();
    key ? watch.look_at(*key) : watch.look_at_all();
}

void Admission::end_exclusions() {
    auto& excluded = sender_.strategy().excluded_keys();
    if (excluded.size() == 0) return;
    const auto ended = excluded.take_ended(sender_.queue().timeline.now());
    for (const auto& key : ended) look_at_key(key);
    if (!ended.empty()) wake();
}

void Admission::set_suspended(bool suspended) {
    const std::lock_guard lock(mutex_);
    suspended_ = suspended;
}

bool Admission::paused() const {
    const std::lock_guard lock(mutex_);
    return paused_;
}

Names Admission::paused_groups() const {
    const std::lock_guard lock(mutex_);
    return paused_groups_;
}

} // namespace rowq::detail::admission
