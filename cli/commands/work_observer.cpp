// Counts broker events and prints them as text or JSON.
#include "commands/work_observer.hpp"

#include "base/sanitize_text.hpp"
#include "output.hpp"

#include <fmt/format.h>
#include <nlohmann/json.hpp>
#include <spdlog/sinks/stdout_sinks.h>
#include <spdlog/spdlog.h>
#include <unistd.h>

namespace rowq::cli {

namespace {

bool concerns_a_delivery(Event::Kind kind) {
    return kind == Event::Kind::started || kind == Event::Kind::settled ||
           kind == Event::Kind::lost || kind == Event::Kind::failed ||
           kind == Event::Kind::undecodable || kind == Event::Kind::released ||
           kind == Event::Kind::cancelled;
}

} // namespace

WorkObserver::WorkObserver(Verbosity verbosity, bool json)
    : verbosity_(verbosity),
      json_(json),
      progress_(verbosity == Verbosity::normal && isatty(STDERR_FILENO) != 0) {
    if (verbosity != Verbosity::everything) return;
    spdlog::drop("rowq");
    spdlog::stderr_logger_mt("rowq")->set_level(spdlog::level::debug);
}

void WorkObserver::on(const Event& event) noexcept try {
    if (event.kind == Event::Kind::stopping) stopping_ = true;
    count(event);
    if (json_ && concerns_a_delivery(event.kind)) print_json(event);
    print(event);
} catch (...) {
    return; // a logging failure must not stop the worker
}

void WorkObserver::count(const Event& event) noexcept {
    if (event.kind != Event::Kind::settled || !event.outcome) return;
    switch (event.outcome->kind()) {
    case Outcome::Kind::ack: ++done_; break;
    case Outcome::Kind::drop: ++dropped_; break;
    case Outcome::Kind::retry:
    case Outcome::Kind::retry_after: ++retried_; break;
    case Outcome::Kind::dead_letter: ++dead_; break;
    case Outcome::Kind::snooze: break;
    }
}

void WorkObserver::print(const Event& event) const {
    if (verbosity_ == Verbosity::everything) {
        auto text = fmt::format("{} {}", event.subscription, to_string(event.kind));
        if (event.row != nullptr)
            text += fmt::format(" row {} attempt {}", to_string(*event.row), event.attempt);
        if (event.count > 0) text += fmt::format(" {}", event.count);
        if (event.outcome) text += fmt::format(" {}", to_string(event.outcome->kind()));
        if (!event.text.empty()) text += fmt::format(": {}", event.text);
        spdlog::get("rowq")->info(detail::on_one_line(std::move(text)));
    } else if (verbosity_ == Verbosity::normal || event.kind == Event::Kind::error) {
        if (event.kind != Event::Kind::opened) log_->on(event);
    }
    if (progress_ && event.kind == Event::Kind::settled) fmt::print(stderr, "\r{}   ", summary());
}

void WorkObserver::print_json(const Event& event) {
    const std::lock_guard lock(mutex_);
    if (output_error_) return;
    nlohmann::json object{{"event", to_string(event.kind)}};
    if (event.row != nullptr) std::visit([&](const auto& id) { object["id"] = id; }, *event.row);
    if (event.attempt > 0) object["attempt"] = event.attempt;
    if (event.count > 0) object["count"] = event.count;
    if (event.outcome) object["outcome"] = to_string(event.outcome->kind());
    if (!event.text.empty()) object["text"] = event.text;
    try {
        rowq::cli::print_json(object);
        flush_output();
    } catch (...) {
        output_error_ = std::current_exception();
        if (output_failed_) output_failed_();
    }
}

void WorkObserver::check_output() const {
    const std::lock_guard lock(mutex_);
    if (output_error_) std::rethrow_exception(output_error_);
}

std::string WorkObserver::summary() const {
    return fmt::format(
        "{} done, {} dropped, {} retried, {} dead", done_.load(), dropped_.load(), retried_.load(),
        dead_.load());
}

} // namespace rowq::cli
