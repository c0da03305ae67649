#include "run_output.hpp"

#include "dashboard/admin_json.hpp"
#include "duration.hpp"
#include "output.hpp"

#include <rowq/internal/text.hpp>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>

namespace rowq::cli {

namespace {

void print_run_field(const char* label, std::string_view text) {
    if (text.ends_with('\n')) text.remove_suffix(1);
    if (!text.empty()) print_field(label, run_label_width, text);
}

} // namespace

std::string history_extent(
    const Admin& admin, const std::optional<std::string>& queue, std::optional<Timestamp> oldest) {
    auto all = admin.history_settings();
    if (queue) {
        const auto own = std::ranges::find(all, *queue, &HistorySettings::queue);
        all = {own != all.end() ? *own : all.front()};
    }
    std::vector<std::string> off;
    for (const auto& one : all) {
        if (one.enabled == false)
            off.push_back(one.queue.empty() ? "this table" : "queue " + shell_word(one.queue));
    }
    auto text =
        oldest ? "the history goes back to " + format_local_time(*oldest) : "the history is empty";
    if (off.empty()) return text;
    return fmt::format(
        "{}, and is off for {}: see \"rowq history settings --help\"", text, fmt::join(off, ", "));
}

std::string run_summary(const RunRecord& run) {
    auto text = fmt::format("{} at {}", to_string(run.outcome), format_local_time(run.ended_at));
    if (run.attempt > 0) text += fmt::format(", attempt {}", run.attempt);
    if (run.wait_time) text += ", waited " + format_duration(*run.wait_time);
    if (run.run_time)
        text += (run.outcome == RunOutcome::crashed ? ", noticed after " : ", ran ") +
                format_duration(*run.run_time);
    if (!run.worker.empty()) text += ", on " + run.worker;
    return printable(on_one_line(text));
}

void print_job_of_run(const RunRecord& run) {
    print_run_field("queue", run.queue);
    print_run_field("kind", run.kind);
    print_run_field("partition", run.partition_key.value_or(""));
    print_run_field("unique", run.unique_key.value_or(""));
    if (run.headers != "{}") print_run_field("headers", run.headers);
    if (run.payload)
        print_run_field(
            "payload", dashboard::value_text(*run.payload) + (run.payload_truncated ? "..." : ""));
}

void print_run_output(const RunRecord& run) {
    print_run_field(run.outcome == RunOutcome::moved ? "to queue" : "error", run.error);
    print_run_field("log", run.log);
}

} // namespace rowq::cli
