#include "adopt/guess_roles.hpp"

#include "adopt/guess_status.hpp"
#include "sql/column_types.hpp"
#include "sql/dialect.hpp"
#include "sql/text.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <set>

namespace rowq::detail::adopt {

namespace {

using sql::CatalogColumn;
using sql::is_integer;
using sql::is_text;
using ColumnNames = std::initializer_list<std::string_view>;
using ColumnTest = bool (*)(const CatalogColumn&);

// Makes "runAt" and "run_at" equal.
std::string folded_name(std::string_view name) {
    std::string folded = sql::lower(name);
    std::erase(folded, '_');
    return folded;
}

bool has_type(const CatalogColumn& column, ColumnNames words) {
    const auto type = sql::lower(column.type);
    return std::ranges::any_of(
        words, [&](auto word) { return type.find(word) != std::string::npos; });
}
bool holds_anything(const CatalogColumn&) { return true; }
bool holds_time(const CatalogColumn& c) {
    return is_integer(c) || is_text(c) || has_type(c, {"timestamp", "datetime"});
}
bool holds_data(const CatalogColumn& c) {
    return is_text(c) || c.type.empty() || has_type(c, {"json", "blob", "bytea", "varbinary"});
}
bool holds_status(const CatalogColumn& c) {
    return is_text(c) || is_integer(c) || c.type.empty() || has_type(c, {"enum("});
}
bool holds_history(const CatalogColumn& c) {
    return has_type(c, {"json", "longtext"}) || c.type == "TEXT";
}
bool holds_flag(const CatalogColumn& c) { return is_integer(c) || has_type(c, {"bool"}); }
bool holds_worker(const CatalogColumn& c) { return c.nullable && (is_text(c) || is_integer(c)); }
// Whether the column is NULL until something happens to the job.
bool holds_event(const CatalogColumn& c) { return holds_time(c) && c.nullable && !c.default_value; }

bool is_iso_time(const std::string& value) { return value.size() > 10 && value[10] == 'T'; }

// A framework is recognized by three of its columns, because its table can have any name.
struct Framework {
    const char* name;
    const char* lease_column;
    std::array<const char*, 2> other_columns;
    const char* lease; // the default of `lease_option`
    const char* lease_option;
};
constexpr Framework laravel{
    "Laravel",
    "reserved_at",
    {"available_at", "attempts"},
    "90s",
    "retry_after in config/queue.php"};
constexpr Framework symfony{
    "Symfony Messenger",
    "delivered_at",
    {"queue_name", "available_at"},
    "1h",
    "the transport's redeliver_timeout"};
constexpr Framework delayed_job{
    "Delayed Job", "locked_at", {"handler", "run_at"}, "4h", "Delayed::Worker.max_run_time"};

const Framework* recognize_framework(const sql::Catalog& catalog) {
    const auto has = [&](const char* name) { return catalog.find(name) != nullptr; };
    for (const auto* framework : {&laravel, &symfony, &delayed_job}) {
        if (has(framework->lease_column) && std::ranges::all_of(framework->other_columns, has))
            return framework;
    }
    return nullptr;
}

class RoleGuesser {
public:
    explicit RoleGuesser(const admin::TableSurvey& survey) : survey_(survey) {}

    Proposal run() {
        if (framework_ != nullptr) proposal_.framework = framework_->name;
        add_id();
        add_queue();
        add_content();
        add_scheduling();
        add_lease();
        add_outcomes();
        add_order();
        add_other_columns();
        return std::move(proposal_);
    }

private:
    // Returns the unused column with the first of `names`, if it `fits`, and marks it as used.
    const CatalogColumn* take(ColumnNames names, ColumnTest fits) {
        for (const auto name : names) {
            for (const auto& column : survey_.catalog().columns) {
                const auto folded = folded_name(column.name);
                const auto wanted = folded_name(name);
                const bool named = folded == wanted || folded == "is" + wanted ||
                                   folded == wanted + "ms" || folded == wanted + "utc";
                if (named && !column.computed && fits(column) && used_.insert(column.name).second)
                    return &column;
            }
        }
        return nullptr;
    }

    // The result is valid until the next setting is added.
    Setting& add(const char* key, const CatalogColumn& column, const char* comment = "") {
        const bool certain = framework_ != nullptr || folded_name(column.name) == folded_name(key);
        return proposal_.settings.emplace_back(
            Setting{key, column.name, comment, certain ? "" : "the role, from the column's name."});
    }
    static void set_option(
        Setting& setting, const char* option, const nlohmann::ordered_json& value) {
        if (!setting.value.is_object()) setting.value = {{"column", setting.value}};
        setting.value[option] = value;
    }
    [[nodiscard]] bool has(std::string_view key) const {
        return std::ranges::count(proposal_.settings, key, &Setting::key) > 0;
    }

    Setting& add_time(const char* key, const CatalogColumn& column, const char* comment = "") {
        auto& setting = add(key, column, comment);
        if (is_integer(column)) {
            // Present times have 10 digits as seconds and 13 as milliseconds.
            const bool in_milliseconds =
                folded_name(column.name).ends_with("ms") ||
                std::ranges::any_of(
                    survey_.sample(column), [](const auto& value) { return value.size() > 11; });
            uses_milliseconds_ = uses_milliseconds_ || in_milliseconds;
            set_option(
                setting, "format", uses_milliseconds_ ? "epoch_milliseconds" : "epoch_seconds");
            if (framework_ != &laravel)
                setting.guess += " The unit may be epoch_seconds or epoch_milliseconds.";
        } else if (std::ranges::any_of(survey_.sample(column), is_iso_time)) {
            proposal_.notes.push_back(fmt::format(
                "PROBLEM: column {} has a T between date and time. rowq compares times as text in "
                "the form YYYY-MM-DD HH:MM:SS, so these count as up to a day later.",
                column.name));
        } else if (sql::dialect_for(survey_.kind()).time_precision(column) == 0) {
            set_option(setting, "format", "whole_seconds");
        }
        return setting;
    }

    void add_id() {
        const auto& id = survey_.id();
        used_.insert(id.name);
        auto& setting = proposal_.settings.emplace_back(
            Setting{.key = "id", .value = id.name, .generated = true});
        if (has_type(id, {"binary(16)", "blob", "bytea"}))
            set_option(setting, "format", "binary_uuid");
        else if (
            has_type(id, {"uuid"}) ||
            (is_text(id) && !id.default_value && declared_length(id).value_or(36) >= 36))
            set_option(setting, "format", "uuid");
        if (setting.value.is_object() && !has_type(id, {"uuid"}))
            setting.guess = "the ids are UUIDs, which rowq generates for the jobs that it pushes.";
    }

    void add_queue() {
        const auto* queue = take({"queue", "queue_name"}, is_text);
        if (queue == nullptr) return;
        add("queue", *queue, "A worker serves one queue, by default the one named \"default\".");
        if (queue->nullable)
            proposal_.settings.push_back(
                {"null_queue", "default", "The queue of rows whose queue is NULL."});
    }

    void add_content() {
        if (const auto* c = take(
                {"payload", "body", "handler", "data", "args", "message", "content", "params",
                 "job", "task"},
                holds_data))
            add("payload", *c, "What the handler receives.");
        else
            proposal_.notes.emplace_back(
                "No payload column was found. A command receives the whole row as JSON. In C++, bind the columns to a struct with rowq::table<Row>().");
        if (const auto* c = take(
                {"kind", "job_class", "job_type", "job_kind", "job_name", "class_name", "task_name",
                 "task_type", "task_identifier"},
                is_text))
            add("kind", *c, "Selects the job's handler.");
        if (const auto* c = take({"headers"}, holds_data))
            add("headers", *c).generated = c->default_value.has_value();
    }

    void add_scheduling() {
        if (const auto* c = take({"priority"}, is_integer)) {
            auto& setting = add("priority", *c);
            setting.generated = c->default_value.has_value();
            if (framework_ == nullptr) setting.guess = "lower values run first.";
        }
        if (const auto* c = take(
                {"retry_after", "available_at", "run_at", "scheduled_at", "next_attempt_at",
                 "next_run_at", "run_after", "retry_at", "due_at", "not_before", "visible_at",
                 "execute_at"},
                holds_time))
            add_time("due_at", *c, "When the job is due.");
        created_ = take(
            {"created_at", "inserted_at", "enqueued_at", "occurred_at", "occurred_on", "created",
             "created_on", "timestamp", "ts"},
            holds_time);
        if (created_ != nullptr)
            add_time("created_at", *created_).generated = created_->default_value.has_value();
        if (const auto* c = take(
                {"attempt", "attempts", "attempt_count", "tries", "retries", "retry_count"},
                is_integer)) {
            auto& setting = add("attempt", *c, "Counts the runs of a job.");
            if (c->default_value != "1" && c->default_value != "'1'")
                set_option(setting, "from", 0);
        }
    }

    void add_lease() {
        const char* const start_comment =
            "The start of the lease. A job is redelivered when its lease has expired.";
        const auto* known =
            framework_ != nullptr ? take({framework_->lease_column}, holds_event) : nullptr;
        if (known != nullptr) {
            auto& setting = add_time("locked_at", *known, start_comment);
            set_option(setting, "lease", framework_->lease);
            setting.guess = fmt::format(
                "the lease length. It must equal {} while {} workers use the table.",
                framework_->lease_option, framework_->name);
        } else if (
            const auto* expiry = take(
                {"locked_until", "lease_until", "leased_until", "lease_expires_at",
                 "lock_expires_at"},
                holds_event)) {
            add_time(
                "locked_until", *expiry, "The end of the lease, after which a job is redelivered.");
        } else if (
            const auto* start = take(
                {"locked_at", "started_at", "reserved_at", "claimed_at", "picked_at"},
                holds_event)) {
            add_time("locked_at", *start, start_comment).guess +=
                " A lease lasts 30 s. If other programs consume this table, set `lease` above their longest job.";
        }
        if (framework_ == &symfony)
            proposal_.notes.emplace_back(
                "rowq reads these times as UTC. Older Symfony versions store PHP's local time, so date.timezone must be UTC.");
        if (framework_ == &symfony && survey_.kind() != db::Kind::postgres &&
            survey_.kind() != db::Kind::sqlite)
            proposal_.settings.push_back(
                {"where", "delivered_at IS NULL OR delivered_at < '9999-01-01'",
                 "On MySQL, Symfony marks acknowledged messages with the year 9999."});
        if (const auto* c = take(
                {"locked_by", "worker_id", "worker", "claimed_by", "reserved_by"}, holds_worker))
            add("locked_by", *c, "Receives the name of the worker.");
    }

    void add_outcomes() {
        if (const auto* status =
                take({"status", "state", "job_status", "task_status", "job_state"}, holds_status))
            proposal_.settings.push_back(guess_status(survey_, *status));
        else if (
            const auto* flag = take(
                {"processed", "done", "delivered", "sent", "published", "completed", "dispatched"},
                holds_flag))
            add("status", *flag, "Marks finished jobs.").value = {
                {"column", flag->name}, {"pending", false}, {"done", true}};
        if (const auto* c = take(
                {"processed_at", "completed_at", "finished_at", "done_at", "published_at",
                 "sent_at", "delivered_at", "dispatched_at", "processed_on"},
                holds_event))
            add_time("processed_at", *c, "Set when the job is done. Its row is kept.");
        if (const auto* c = take({"failed_at", "dead_at", "discarded_at"}, holds_event))
            add_time("failed_at", *c, "Set when the job is dead. Such rows never run.");
        if (const auto* c = take({"errors"}, holds_history))
            add("errors", *c).guess =
                "rowq may overwrite this column with a JSON array of failures.";
        if (const auto* c = take({"last_error", "error", "error_message"}, is_text))
            add("last_error", *c, "Receives the message of the latest failure.");
        if (take({"unique_slot"}, is_integer) == nullptr) return;
        if (const auto* c = take({"unique_key"}, [](const auto&) { return true; }))
            add("unique_key", *c, "The key of a unique job. rowq also maintains unique_slot.");
    }

    // Integer ids and due times already give jobs an order.
    void add_order() {
        if (framework_ == &laravel)
            proposal_.settings.push_back(
                {"order_by", survey_.id().name, "Due jobs run in the same order as in Laravel."});
        if (is_integer(survey_.id()) || has("due_at")) return;
        const auto* order =
            take({"seq", "sequence", "sequence_number", "seq_no", "position"}, is_integer);
        for (const auto& column : survey_.catalog().columns) {
            if (order == nullptr && is_sequence(column)) order = take({column.name}, is_integer);
        }
        if (order == nullptr) order = created_;
        if (order != nullptr)
            add("order_by", *order).guess =
                "jobs run in the order of this column, because the ids may be random. Jobs with "
                "equal values, such as the times of one transaction, run in id order.";
    }

    // Finds the columns of an outbox, and lists those that remain.
    void add_other_columns() {
        std::vector<std::string> headers, unused;
        while (const auto* c = take(
                   {"aggregate_type", "aggregate_id", "type", "event_type", "topic"},
                   holds_anything)) {
            headers.push_back(c->name);
            if (folded_name(c->name) == "aggregateid" &&
                (is_text(*c) || is_integer(*c) || has_type(*c, {"uuid"})))
                add("partition_key", *c,
                    "Jobs with equal keys run in order within one process; see order for several.");
        }
        if (!headers.empty())
            proposal_.settings.push_back(
                {"header_columns", headers,
                 "Passed to the handler as headers, and filled from the headers of a push."});
        for (const auto& column : survey_.catalog().columns) {
            if (!used_.contains(column.name)) unused.push_back(column.name);
        }
        if (!unused.empty())
            proposal_.notes.push_back(fmt::format(
                "Columns without a role: {}. Fill them with rowq push --column COLUMN=VALUE.",
                fmt::join(unused, ", ")));
    }

    const admin::TableSurvey& survey_;
    const Framework* framework_ = recognize_framework(survey_.catalog());
    Proposal proposal_{survey_.name()};
    std::set<std::string> used_;
    const CatalogColumn* created_ = nullptr;
    bool uses_milliseconds_ = false; // an earlier column holds milliseconds, so the others will too
};

} // namespace

Proposal guess_roles(const admin::TableSurvey& survey) { return RoleGuesser(survey).run(); }

} // namespace rowq::detail::adopt
