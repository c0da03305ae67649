#include "core/engine/publish/push_checks.hpp"

#include "core/engine/preflight/config_checks.hpp"
#include "core/foundation/base/value_conversions.hpp"

#include <rowq/internal/checks.hpp>

#include <fmt/format.h>

void rowq::check_payload_size(std::size_t bytes) {
    if (bytes <= max_payload_bytes) return;
    throw Error(
        ErrorCode::publish,
        fmt::format(
            "the payload exceeds {} MiB: store the data elsewhere, and push its location",
            max_payload_bytes >> 20U));
}

namespace rowq::detail {

namespace {

[[noreturn]] void reject_push(std::string_view text) {
    throw Error(ErrorCode::invalid_config, text);
}

} // namespace

void check_queue_name(const TableSpec& table, std::string_view queue) {
    if (table.has(Role::queue) && queue.empty())
        reject_push("the table has a queue column: specify the queue to publish to");
    if (!table.has(Role::queue) && !queue.empty())
        reject_push("the table has no queue column: omit the queue name");
}

void check_new_queue_name(std::string_view queue) {
    if (queue.size() > max_queue_name_bytes || !is_text_id(queue))
        reject_push(fmt::format(
            "the queue's name must be UTF-8 text of 1 to {} bytes", max_queue_name_bytes));
}

void check_destination(const TableSpec& table, bool row_mode) {
    if (!row_mode && !table.has(Role::payload))
        reject_push("the table's description has no payload column to publish into");
    if (!row_mode && !table.find(Role::id)->generated && !table.id_format())
        reject_push(
            "the publisher cannot supply an id: mark the id column as generated or as rowq::uuid, "
            "or use row mode");
}

Inserts::Settings checked_settings(
    const sql::Dialect& dialect, const TableSpec& table, std::string_view queue,
    const PushOptions& options, std::size_t jobs, const Clock& clock) {
    check_queue_name(table, queue);
    const auto require_column = [&](bool given, Role role) {
        if (given && !table.has(role))
            reject_push(fmt::format(
                "the push options set {}, but the table's description has no such column",
                to_string(role)));
    };
    require_column(options.delay || options.due_at, Role::due_at);
    require_column(options.priority.has_value(), Role::priority);
    require_column(options.headers && !table.has(Role::header_column), Role::headers);
    require_column(options.partition_key.has_value(), Role::partition_key);
    if (options.kind && !table.has(Role::kind))
        reject_push(preflight::missing_kind_column(dialect, table));
    if (options.partition_key && !table.has(Role::payload))
        reject_push(
            "in row mode, set the partition key in the row's member, not in the push options");
    if (options.delay && options.due_at)
        reject_push("the push options set both delay and due_at: use only one");
    const auto due = options.due_at.value_or(Timestamp{});
    if (options.delay.value_or(std::chrono::microseconds{0}) > max_push_delay ||
        due < Timestamp{} || due - max_push_delay > clock.now())
        reject_push("a job's due time must be between 1970 and 100 years from now");
    if (options.expires) {
        if (*options.expires < std::chrono::milliseconds(1) || *options.expires > max_push_delay)
            reject_push("expires must be between 1 ms and 100 years; leave it out for no deadline");
        if (options.delay >= *options.expires || due >= clock.now() + *options.expires)
            reject_push(
                "the job would expire before it is due: expires counts from the push, so make "
                "it longer than the delay");
    }
    return {std::string(queue), options, {table, queue, options, jobs}};
}

} // namespace rowq::detail
