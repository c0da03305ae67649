// Implements rowq::TextPublisher, which fits a push to the table's real columns.
#include "features/cron/push_target.hpp"
#include "operations/admin/source.hpp"

#include <rowq/internal/text_publisher.hpp>
#include <rowq/publisher.hpp>

namespace rowq::detail::admin { namespace {

// Completes `options`, and calls `send` with a publisher and the function that encodes the jobs.
auto push_text(
    Broker& broker, const Description& description, const std::string& queue, std::size_t count,
    const TextPublisher::Source& jobs, PushOptions& options, const auto& send) {
    const TableSpec table(description);
    const bool is_row = !table.has(Role::payload);
    const auto database = database_of(broker).lock();
    PushTarget target(
        sql::dialect_for(database->kind()), description, checked_columns(*database, table));
    for (auto& [name, value] : options.columns) value = target.convert(name, value);
    if (is_row && count > 0) target.bind_members(jobs(0).value_or("{}"));
    PublisherCore publisher(broker, target.description(), queue, is_row);
    try {
        return send(publisher, [&](std::size_t index) {
            auto job = jobs(index);
            if (is_row) return target.members_of(job.value_or("{}"), index);
            return job ? encode_text_payload(std::move(*job)) : single_value(Null{});
        });
    } catch (const Error& error) {
        if (error.cause() == ErrorCause::missing_value)
            target.report_missing_columns(queue, options);
        throw;
    }
}

}} // namespace rowq::detail::admin

namespace rowq {

void TextPublisher::push(
    std::size_t count, const Source& jobs, PushOptions options, const IdSink& ids) const {
    detail::admin::push_text(
        *broker_, detail::Access::description(table_), queue_, count, jobs, options,
        [&](detail::PublisherCore& core, const auto& encode) {
            core.push({}, {.count = count, .encode = encode, .sink = ids}, options);
        });
}

PushResults TextPublisher::push_unique(
    std::span<const std::string> keys, const Source& jobs, PushOptions options) const {
    return detail::admin::push_text(
        *broker_, detail::Access::description(table_), queue_, keys.size(), jobs, options,
        [&](detail::PublisherCore& core, const auto& encode) {
            return core.push(
                {}, {.count = keys.size(), .encode = encode, .unique_keys = keys}, options);
        });
}

} // namespace rowq
