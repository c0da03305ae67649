#include "admin/unique_key_lookup.hpp"

#include "admin/checked_table.hpp"
#include "control/shared_state.hpp"
#include "control/unique_keys.hpp"

#include <array>

namespace rowq::detail::admin {

std::optional<JobKey> find_unique_key(const Target& target, const Id& id) try {
    const auto read = [&](std::span<const db::Call> calls) {
        return read_unless_locked(target.database, calls);
    };
    const auto keys = control::UniqueKeys::open(target.database.kind(), target.table, read).keys;
    if (!keys) return std::nullopt;
    const auto text = rowq::to_string(id);
    db::Call call{&keys->statements().of_job, {}};
    call.parameters.push_back(text);
    for (auto& state : keys->decode(read({&call, 1}).front())) {
        keys->inspect(read, std::array{&state}, target.now);
        const auto& record = state.record;
        const bool follows = record.next && rowq::to_string(record.next->id) == text;
        if ((follows ? state.next : state.job).phase == control::Twin::Phase::gone) continue;
        if (follows && record.job && state.holds_follower())
            return JobKey{record.key, record.job->id};
        return JobKey{record.key};
    }
    return std::nullopt;
} catch (const Error& error) {
    if (!control::is_unavailable(error)) throw;
    return std::nullopt;
}

} // namespace rowq::detail::admin
