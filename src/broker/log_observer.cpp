// The default observer. Logs events that matter to operators to standard error, one line each.
#include "base/sanitize_text.hpp"

#include <rowq/observer.hpp>

#include <fmt/format.h>

#include <array>
#include <cstdio>
#include <string>

namespace rowq {

std::string_view to_string(Event::Kind kind) noexcept {
    static constexpr std::array<std::string_view, 19> names{
        "opened", "warning",     "claimed",   "started",   "settled",  "renewed",  "lost",
        "failed", "undecodable", "error",     "idle",      "released", "stopping", "stopped",
        "paused", "resumed",     "cancelled", "timed_out", "stuck"};
    return names[static_cast<std::size_t>(kind)];
}

namespace {

std::string_view outcome_name(const std::optional<Outcome>& outcome) {
    if (!outcome) return "nothing";
    if (outcome->kind() == Outcome::Kind::retry_after) return "delayed retry";
    return outcome == dead_letter() ? "dead letter" : to_string(outcome->kind());
}

class LogObserver final : public Observer {
public:
    void on(const Event& event) noexcept override try {
        const std::string text = describe(event);
        if (!text.empty())
            fmt::print(
                stderr, "{}\n",
                detail::on_one_line(fmt::format(
                    "rowq: {}: {}", event.subscription.empty() ? "broker" : event.subscription,
                    text)));
    } catch (...) {
        return; // a logging failure must not stop job processing
    }

private:
    static std::string describe(const Event& event) {
        const std::string row = event.row != nullptr ? "row " + to_string(*event.row) : "a row";
        switch (event.kind) {
        case Event::Kind::opened: return fmt::format("reading table {}", event.table);
        case Event::Kind::warning: return fmt::format("warning: {}", event.text);
        case Event::Kind::lost:
            return fmt::format(
                "{} lost its lease or lock before it was settled; it may run twice", row);
        case Event::Kind::failed:
            return fmt::format(
                "{} failed on attempt {}: {} (outcome: {})", row, event.attempt, event.text,
                outcome_name(event.outcome));
        case Event::Kind::undecodable:
            if (event.row == nullptr) return std::string(event.text);
            if (!event.outcome)
                return fmt::format("{} cannot be decoded: {} (skipped)", row, event.text);
            return fmt::format(
                "{} cannot be decoded: {} (outcome: {})", row, event.text,
                outcome_name(event.outcome));
        case Event::Kind::error:
            return fmt::format(
                "error: {}",
                event.error != nullptr ? std::string_view(event.error->what()) : event.text);
        case Event::Kind::stopped:
            return event.count == 0
                       ? std::string()
                       : fmt::format("stopped; {} unfinished jobs were released", event.count);
        case Event::Kind::paused:
        case Event::Kind::resumed:
        case Event::Kind::cancelled:
        case Event::Kind::timed_out:
        case Event::Kind::stuck: return std::string(event.text);
        default: return {};
        }
    }
};

} // namespace

std::shared_ptr<Observer> log_observer(LogFormat) { return std::make_shared<LogObserver>(); }

} // namespace rowq
