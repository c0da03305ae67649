// The default observer. Logs events that matter to operators to standard error, one line each.
#include "broker/log_line.hpp"

#include <rowq/observer.hpp>

#include <array>
#include <memory>

namespace rowq {

std::string_view to_string(Event::Kind kind) noexcept {
    static constexpr std::array names{
        "opened",   "warning", "claimed",     "started",    "settled",   "renewed",
        "lost",     "failed",  "undecodable", "error",      "idle",      "released",
        "stopping", "stopped", "paused",      "resumed",    "cancelled", "timed_out",
        "stuck",    "pruned",  "unique_push", "reconnected"};
    return names[static_cast<std::size_t>(kind)];
}

namespace {

class LogObserver final : public Observer {
public:
    explicit LogObserver(LogFormat format) : format_(format) {}

    void on(const Event& event) noexcept override try {
        if (detail::log_level_of(event) != detail::LogLevel::debug)
            detail::write_log(format_, detail::log_line_of(event));
    } catch (...) {
        return; // a logging failure must not stop job processing
    }

private:
    LogFormat format_;
};

} // namespace

std::shared_ptr<Observer> log_observer(LogFormat format) {
    return std::make_shared<LogObserver>(format);
}

} // namespace rowq
