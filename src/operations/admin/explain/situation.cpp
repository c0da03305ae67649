#include "operations/admin/explain/situation.hpp"

#include "core/foundation/base/value_conversions.hpp"

#include <rowq/internal/text.hpp>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>

namespace rowq::detail::admin {

Situation::Situation(const JobFacts& gathered) : facts(gathered) {
    for (const auto& worker : facts.live.workers) {
        for (const auto& subscription : worker.subscriptions) {
            if (!facts.job || worker.stopping || !subscription.serves(facts.job->queue)) continue;
            const auto& kinds = subscription.kinds;
            if (kinds.empty() || std::ranges::count(kinds, facts.job->kind) > 0)
                subscribers.push_back({&worker, &subscription});
            else
                other_kinds.insert(kinds.begin(), kinds.end());
        }
    }
}

const LiveState::Running* Situation::heartbeat_of(const Id& id) const {
    const auto found = facts.live.running.find(id);
    return found == facts.live.running.end() ? nullptr : &found->second;
}

std::string Situation::queue_phrase() const {
    return job().queue.empty() ? "table " + facts.table : "queue " + job().queue;
}

std::string Situation::queue_option() const {
    return job().queue.empty() ? "" : " --queue " + shell_word(job().queue);
}

std::string Situation::command(std::string_view arguments) const {
    const auto table = facts.table == "rowq_jobs" ? "" : " --table " + shell_word(facts.table);
    return fmt::format("`rowq{} {}`", table, arguments);
}

std::string Situation::command(std::string_view verb, const Id& id) const {
    const auto text = rowq::to_string(id);
    const auto operand = shell_operand(text);
    // An id that needs "--" must follow the options in `verb`.
    const auto at =
        operand.starts_with("-- ") ? verb.size() : std::min(verb.find(' '), verb.size());
    return command(fmt::format("{} {}{}", verb.substr(0, at), operand, verb.substr(at)));
}

std::string comma_list(const std::set<std::string>& names) {
    constexpr std::size_t max_bytes = 300;
    return shortened(fmt::format("{}", fmt::join(names, ", ")), max_bytes);
}

std::string time_in_seconds(Timestamp time) {
    const auto text = format_timestamp(time);
    return text.substr(0, text.find('.')) + "Z";
}

Evidence known_facts(Evidence facts) {
    std::erase_if(facts, [](const auto& fact) { return fact.second.empty(); });
    return facts;
}

} // namespace rowq::detail::admin
