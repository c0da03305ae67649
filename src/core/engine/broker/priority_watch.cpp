#include "core/engine/broker/priority_watch.hpp"

#include "core/engine/claim/schema_tracker.hpp"
#include "core/foundation/base/value_conversions.hpp"

#include <map>
#include <utility>

namespace rowq::detail::broker {

// For this long, claims may read the jobs of a priority that has just been flooded.
constexpr std::chrono::seconds priority_check_interval{5};

// Claims report the errors that this may meet.
PriorityWatch::PriorityWatch(
    const runtime::Runtime& runtime, std::shared_ptr<notify::TablePoll> poll,
    std::vector<consume::Consumer*> consumers)
    : consumers_(std::move(consumers)),
      unlisted_(std::move(poll)),
      service_(
          runtime, [this](runtime::Time) { return step(); },
          {priority_check_interval, priority_check_interval}) {}

runtime::Time PriorityWatch::step() {
    struct Question {
        const claim::Queue* queue = nullptr;
        std::vector<Id> names;
    };
    std::map<std::string, Question> questions; // by their text
    for (const auto* consumer : consumers_) {
        const auto& statement = consumer->queue().plan.inspection.crowded_priorities;
        if (!statement) continue;
        auto& question = questions[statement->text()];
        question.queue = &consumer->queue();
        question.names.emplace_back(consumer->config().queue);
    }
    if (questions.empty()) return runtime::never;

    // Without the index, the question would read the whole queue, and its answer would not help.
    std::erase_if(questions, [](const auto& one) {
        const auto& queue = *one.second.queue;
        const auto catalog = queue.schema->catalog();
        const auto choice = sql::choose_claim_index(queue.dialect, queue.table, catalog);
        return choice.index == nullptr || !choice.skips_finished;
    });
    if (questions.empty()) return service_.next_tick(priority_check_interval);

    std::vector<db::Call> calls;
    for (const auto& [text, question] : questions) {
        auto inputs = question.queue->inputs();
        inputs.ids = question.queue->dialect.list_of(question.names);
        calls.push_back(
            query::bind(question.queue->plan.inspection.crowded_priorities.value(), inputs));
    }
    const auto& queue = consumers_.front()->queue();
    bool has_grown = false;
    for (const auto& found : unlisted_.read(std::move(calls), claim::claim_limits)) {
        for (const Value& value : found.values) {
            if (const auto priority = as_integer(value))
                has_grown |= queue.priorities->add(*priority, queue.dialect);
        }
    }
    // Those have filled the sample, and may have hidden others.
    return has_grown ? runtime::Time() : unlisted_.repeat(&service_, priority_check_interval);
}

} // namespace rowq::detail::broker
