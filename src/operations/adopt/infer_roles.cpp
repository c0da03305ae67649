#include "operations/adopt/infer_roles.hpp"

#include "core/engine/claim/open_queue.hpp"
#include "core/storage/sql/schema/column_types.hpp"
#include "features/unique/sql/unique_keys.hpp"
#include "operations/adopt/infer_status.hpp"
#include "operations/sql/table_survey.hpp"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <functional>

namespace rowq::detail::adopt {

namespace {

using Evidence = const ColumnEvidence&;

Setting role_for(const char* key, Evidence column) {
    Setting setting{key, column.name};
    const Words may_be_generated{"priority", "headers", "created_at", "partition_key"};
    setting.generated = column.default_value && std::ranges::count(may_be_generated, key) > 0;
    if (column.shape != Shape::time || column.format == "timestamp") return setting;
    return setting.with(
        "format", column.format.empty() ? SettingValue() : SettingValue(column.format));
}

Setting attempt_role(Evidence column) {
    const auto setting = role_for("attempt", column);
    return column.initial == "1" ? setting : setting.with("from", 0);
}

bool is_named_like_attempt(Evidence c) {
    return c.is_named({"attempt", "attempts", "attemptcount", "tries", "retrycount"});
}

Setting error_role(Evidence column) {
    const auto setting = role_for("last_error", column);
    return column.max_length ? setting.with("max_length", *column.max_length) : setting;
}

// Only its values show that an integer is a time, and not a duration.
bool is_plain_time(Evidence c) {
    return c.shape == Shape::time && !c.format.empty() && !c.has_marker &&
           !(is_integer(c) && c.values.empty());
}
bool is_past_event(Evidence c) { return is_plain_time(c) && c.starts_null() && !c.has_future; }
bool may_time_retries(Evidence c) { return c.shape == Shape::time && c.hints({"next", "retry"}); }
bool is_free_text(Evidence c) { return c.shape == Shape::label && sql::is_text(c); }
bool can_hold_payload(Evidence c) {
    return c.shape == Shape::document || (c.shape == Shape::label && c.allowed.empty());
}
bool has_content(Evidence c) {
    return std::ranges::any_of(c.values, [](const auto& value) {
        return !value.empty() && value != "{}" && value != "[]" && value != "null";
    });
}

// Whether the column only numbers the rows or dates their changes, and so needs no question.
bool is_bookkeeping(Evidence c) {
    if (c.in_predicate) return false;
    return sql::is_sequence(c) ||
           (c.shape == Shape::time && c.is_named({"updatedat", "modifiedat"}) && !c.has_future &&
            !c.has_marker && !c.indexed);
}

// Whether the column shares the question about plain data, instead of getting one of its own.
bool looks_like_data(Evidence c) {
    if (c.in_predicate || c.shape == Shape::time || !c.allowed.empty()) return false;
    if (c.hints({"lock", "worker", "owner", "claim", "reserv", "lease", "queue"})) return false;
    if (c.shape == Shape::integer)
        return c.initial != "0" && !c.hints({"prio", "attempt", "tries", "retr", "delay"});
    if (c.shape == Shape::label && c.is_named(
                                       {"channel", "type", "class", "task", "handler", "error",
                                        "errormessage", "partitionkey"}))
        return false;
    return c.shape != Shape::flag && !c.is_named({"headers"});
}

class RoleInference {
public:
    explicit RoleInference(const TableSurvey& survey) : survey_(survey) {
        for (const auto& column : survey.columns()) {
            if (column.name != survey.id().name) open_.push_back(&column);
        }
    }

    Proposal run() {
        settle_id();
        if (is_own_table()) settle_own_columns();
        settle_status();
        settle_times();
        settle_counters();
        settle_labels();
        settle_payload();
        settle_order();
        ask_about_other_columns();
        if (!is_own_table()) ask_about_table();
        return std::move(proposal_);
    }

private:
    using Test = std::function<bool(Evidence)>;
    using Columns = std::vector<const ColumnEvidence*>;

    [[nodiscard]] Columns candidates(const Test& fits) const {
        Columns found = open_;
        std::erase_if(found, [&](const auto* c) { return c->computed || !fits(*c); });
        return found;
    }
    [[nodiscard]] const Setting* settled(std::string_view key) const {
        return find_role(proposal_.settings, key);
    }
    [[nodiscard]] static bool is_named_like_worker(Evidence c) {
        return c.is_named({"lockedby", "workerid"});
    }
    [[nodiscard]] bool has_status(const char* state) const {
        return status_ != nullptr && settled("status")->value.contains(state);
    }

    // Gives the role to the only column that `fits`, if there is exactly one, and returns it.
    const ColumnEvidence* settle(
        const char* key, const Test& fits, const std::function<Setting(Evidence)>& make = {}) {
        const auto found = candidates(fits);
        if (found.size() != 1 || settled(key) != nullptr) return nullptr;
        proposal_.settings.push_back(make ? make(*found.front()) : role_for(key, *found.front()));
        std::erase(open_, found.front());
        return found.front();
    }

    void settle_id() {
        const auto& id = survey_.id();
        Setting setting{.key = "id", .value = id.name, .generated = true};
        if (sql::holds_bytes(id))
            setting = setting.with("format", "binary_uuid");
        else if (
            sql::lower(id.type) == "uuid" ||
            (is_text(id) && !id.default_value && declared_length(id).value_or(36) >= 36))
            setting = setting.with("format", "uuid");
        proposal_.settings.push_back(std::move(setting));
    }

    // rowq knows what the columns of `rowq init` mean.
    [[nodiscard]] bool is_own_table() const {
        const auto& catalog = survey_.catalog();
        return is_standard_table(catalog) &&
               std::ranges::all_of(
                   Words{"queue", "priority", "attempt", "headers", "payload"},
                   [&](auto name) { return catalog.find(name) != nullptr; });
    }

    void settle_own_columns() {
        const auto own = [&](const char* key, const char* name) {
            settle(
                key, [&](Evidence c) { return c.name == name; },
                [&](Evidence c) {
                    auto setting = role_for(key, c);
                    setting.value = name;
                    return setting;
                });
        };
        own("due_at", "retry_after");
        for (const char* role :
             {"queue", "kind", "priority", "attempt", "headers", "payload", "created_at",
              "locked_until", "processed_at", "failed_at", "errors", "partition_key"})
            own(role, role);
    }

    void settle_status() {
        const auto found = candidates(looks_like_status);
        may_have_status_ = !found.empty();
        for (const auto* column : found) {
            auto [setting, doubt] = infer_status(*column, survey_.wider_sample(*column));
            std::erase(open_, column);
            if (setting.value.contains("dead") && !candidates(may_time_retries).empty())
                doubt +=
                    " If failed jobs are retried later, list their value as pending, not as dead.";
            if (found.size() == 1 && doubt.empty()) {
                status_ = column;
                proposal_.settings.push_back(std::move(setting));
                return;
            }
            ask(column->name,
                fmt::format(
                    "Which values of {} mean pending, running, done and dead?", column->name),
                fmt::format(
                    "{} {} Rows with other values never run. Without a status or processed_at, every row runs and is then DELETED.",
                    column->summary(), doubt));
            offer(std::move(setting));
        }
    }

    void settle_times() {
        const auto retry_times = candidates(may_time_retries);
        // NULL may mean "at once" or "never", so the column must always be set.
        settle("due_at", [&](Evidence c) {
            return is_plain_time(c) && c.nulls == 0 && (!c.nullable || c.has_future) &&
                   (retry_times.empty() || retry_times == Columns{&c}) &&
                   c.is_named(
                       {"dueat", "runat", "runafter", "availableat", "retryafter", "nextattemptat",
                        "notbefore"});
        });
        created_ = settle("created_at", [](Evidence c) {
            return is_plain_time(c) && !c.has_future && c.nulls == 0 &&
                   (c.is_named({"created", "createdat", "createdon"}) ||
                    (!c.starts_null() &&
                     c.is_named(
                         {"insertedat", "enqueuedat", "pushedat", "occurredat", "occurredon"})));
        });
        settle("locked_until", [](Evidence c) {
            return is_plain_time(c) && c.starts_null() &&
                   c.is_named(
                       {"lockeduntil", "leaseduntil", "leaseuntil", "lockexpiresat",
                        "leaseexpiresat"});
        });
        // Beside a column for the worker, it may be the start of a lease.
        const bool may_start_lease =
            settled("locked_until") == nullptr && !candidates(is_named_like_worker).empty();
        settle("started_at", [&](Evidence c) {
            return is_past_event(c) && has_status("running") && c.is_named({"startedat"}) &&
                   !may_start_lease;
        });
        // Beside a status, an end time would hide a job that is reset to pending and keeps the time.
        if (may_have_status_) return;
        settle("processed_at", [](Evidence c) {
            if (!is_past_event(c)) return false;
            // These may date the job's subject, unless a partial index selects rows by them.
            if (c.is_named({"publishedat", "sentat"})) return c.in_predicate;
            return (c.nulls > 0 || c.cells.empty() || c.in_predicate) &&
                   c.is_named({"processedat", "completedat", "finishedat", "doneat"});
        });
    }

    void propose_max_attempts(int limit, const std::string& reason) {
        proposal_.max_attempts = std::max(limit, 1);
        proposal_.notes.push_back(fmt::format(
            "{0} Workers need a limit of {1} attempts. The subscriptions of a TOML file get it from [defaults]. With --exec or --post, pass --max-attempts {1}, and in C++, call max_attempts({1}).",
            reason, *proposal_.max_attempts));
    }

    // rowq's limit is that of the worker. In a row with a lower one, the database would refuse the count.
    void leave_out_bounded_attempts() {
        for (const auto* c : candidates(is_named_like_attempt)) {
            if (!c->bound || c->bound->column.empty()) continue;
            propose_max_attempts(
                c->bound->highest.value_or(default_max_attempts),
                fmt::format(
                    "{} gets no role, because a CHECK constraint keeps it within each row's {}, and a job could not be retried or die beyond that. Each worker counts attempts in memory instead.",
                    c->name, c->bound->column));
            std::erase_if(
                open_, [&](const auto* one) { return one == c || one->name == c->bound->column; });
        }
    }

    void settle_counters() {
        // An ascending index proves nothing: many are declared without a thought for the direction.
        settle(
            "priority",
            [](Evidence c) {
                return c.shape == Shape::integer && c.descends && c.is_named({"priority"});
            },
            [](Evidence c) { return role_for("priority", c).with("largest_first", true); });
        leave_out_bounded_attempts();
        // Without a dead status, a high count may be all that marks a job as dead. A number that
        // does not start at 0 may be a limit.
        const auto* attempt = settle(
            "attempt",
            [&](Evidence c) {
                const auto first =
                    c.initial.value_or(c.values == std::set<std::string>{"0"} ? "0" : "");
                return c.shape == Shape::integer && first == "0" && !c.in_predicate &&
                       (has_status("dead") || c.values.size() == c.values.count(first)) &&
                       is_named_like_attempt(c);
            },
            attempt_role);
        if (attempt != nullptr && attempt->bound && attempt->bound->highest < default_max_attempts)
            propose_max_attempts(
                attempt->bound->highest.value(),
                fmt::format("A CHECK constraint limits {}.", attempt->name));
        if (survey_.catalog().find("unique_slot") != nullptr &&
            settle("unique_key", [](Evidence c) { return c.name == "unique_key"; }) != nullptr)
            std::erase_if(open_, [](const auto* c) {
                return c->name == "unique_slot" || c->name == sql::generated_queue_column;
            });
    }

    void settle_labels() {
        if (const auto* queue = settle(
                "queue",
                [](Evidence c) {
                    return is_free_text(c) && c.is_named({"queue", "queuename"});
                });
            queue != nullptr && queue->nullable)
            proposal_.settings.push_back({"null_queue", "default"});
        settle("kind", [](Evidence c) {
            return c.shape == Shape::label &&
                   c.is_named({"kind", "jobclass", "jobtype", "classname", "taskname", "tasktype"});
        });
        // Unless another column says so, an owner may be what holds a job, and an error what ends it.
        settle("locked_by", [&](Evidence c) {
            return is_free_text(c) && c.starts_null() && is_named_like_worker(c) &&
                   settled("locked_until") != nullptr;
        });
        settle(
            "last_error",
            [&](Evidence c) {
                return is_free_text(c) && !c.in_predicate &&
                       (c.is_named({"lasterror", "lasterrormessage"}) ||
                        (has_status("dead") && c.is_named({"error", "errormessage"})));
            },
            error_role);

        // The events of an outbox name their subject, and all are delivered.
        const auto* subject = settle("partition_key", [](Evidence c) {
            return c.is_named({"aggregateid"}) && (is_text(c) || is_integer(c) || has_uuid_type(c));
        });
        if (subject == nullptr) return;
        if (!subject->nullable) proposal_.settings.push_back({"order", "key"});
        std::vector headers{subject->name};
        for (const auto* column : candidates([](Evidence c) {
                 return c.is_named({"aggregatetype", "type", "eventtype"});
             })) {
            headers.push_back(column->name);
            std::erase(open_, column);
        }
        proposal_.settings.push_back({"header_columns", headers});
    }

    void settle_payload() {
        const auto rivals = candidates([](Evidence c) {
            if (!can_hold_payload(c) || c.is_named({"headers"})) return false;
            return c.shape == Shape::document || c.hints({"payload", "args", "param"}) ||
                   c.is_named({"body", "message", "arguments", "data", "job"});
        });
        // Any other name may stand for a part of the job, such as the body of an email.
        settle("payload", [&](Evidence c) {
            return can_hold_payload(c) && c.is_named({"payload"}) &&
                   (has_content(c) || std::ranges::none_of(rivals, [](const auto* other) {
                        return has_content(*other);
                    }));
        });
        if (settled("payload") != nullptr || rivals.empty()) return;
        std::string evidence;
        for (const auto* c : rivals) evidence += c->summary() + "\n";
        ask("payload", "Which column do handlers receive?",
            evidence + "Without one, a command receives the whole row as JSON.");
        for (const auto* c : rivals) {
            offer(role_for("payload", *c));
            if (looks_like_data(*c)) std::erase(open_, c);
        }
    }

    // Integer ids and due times already give jobs an order.
    void settle_order() {
        if (is_integer(survey_.id()) || settled("due_at") != nullptr) return;
        if (settle("order_by", sql::is_sequence) == nullptr && created_ != nullptr)
            proposal_.settings.push_back({"order_by", created_->name});
    }

    void ask(std::string subject, std::string text, std::string evidence) {
        while (std::ranges::count(proposal_.questions, subject, &Question::subject) > 0)
            subject += '_';
        proposal_.questions.push_back({std::move(subject), std::move(text), std::move(evidence)});
    }
    void ask_about(Evidence c, const char* text, const std::string& advice = "") {
        ask(c.name, fmt::format(fmt::runtime(text), c.name), c.summary() + " " + advice);
    }

    // Adds an answer to the last question, unless its role is taken.
    void offer(Setting answer) {
        if (settled(answer.key) == nullptr)
            proposal_.questions.back().answers.push_back(std::move(answer));
    }
    [[nodiscard]] sql::FilterTemplates filters(Evidence c) const {
        return {survey_.kind(), c.name};
    }

    void ask_about_other_columns() {
        Columns data;
        for (const auto* c : open_) {
            if (is_bookkeeping(*c) || looks_like_data(*c)) {
                data.push_back(c);
                continue;
            }
            if (c->shape == Shape::time && !c->computed)
                ask_about_time(*c);
            else if (c->shape == Shape::integer && !c->computed)
                ask_about_integer(*c);
            else
                ask_about_value(*c);
            offer({"where", nullptr});
        }
        if (!data.empty()) ask_about_data(data);
    }

    void ask_about_data(const Columns& data) {
        std::vector<std::string> names;
        std::string evidence;
        for (const auto* c : data) {
            names.push_back(c->name);
            evidence += c->summary() + "\n";
        }
        const std::string usage =
            "Handlers see such columns with --row-json, and rowq push fills them with --column COLUMN=VALUE.";
        if (std::ranges::all_of(data, [](const auto* c) { return is_bookkeeping(*c); }))
            proposal_.notes.push_back(
                fmt::format("Columns without a role: {}. {}", fmt::join(names, ", "), usage));
        else
            ask("data", fmt::format("Are these columns plain data: {}?", fmt::join(names, ", ")),
                evidence + usage +
                    " If one decides whether a job may run or who runs it, add a where, or give it a role such as status, queue or kind.");
    }

    void ask_about_time(Evidence c) {
        std::string advice;
        if (c.format.empty())
            advice =
                is_integer(c)
                    ? "Its unit is unclear: rowq knows \"epoch_seconds\" and \"epoch_milliseconds\". "
                    : "rowq can only compare text in the form YYYY-MM-DD HH:MM:SS. ";
        if (c.has_marker)
            advice += "Some values are markers, which a role would take for real times. ";
        if (c.nullable)
            advice +=
                "As finished_at, processed_at or failed_at, it keeps a pending row from running, so whoever resets a job must clear it. ";
        if (c.nullable)
            advice += "As locked_at, it needs the lease length of the table's other consumers.";
        ask_about(c, "Does the time in {} delay, hold or finish a job?", advice);

        offer(role_for("due_at", c));
        if (c.nullable) {
            offer(role_for("locked_until", c));
            const auto lease = role_for("locked_at", c).with("lease", nullptr);
            offer(settled("processed_at") != nullptr ? lease.with("keep_after_ack", true) : lease);
            for (const char* role : {"started_at", "finished_at", "processed_at", "failed_at"})
                offer(role_for(role, c));
        }
        offer(role_for("created_at", c));
        if (c.has_marker && !is_integer(c) && !c.nullable)
            offer({"where", filters(c).is_past_or_marker()});
    }

    void ask_about_integer(Evidence c) {
        ask_about(
            c, "Does the number in {} count attempts, order jobs, or hold a job back?",
            "Neither a count nor a limit in the row keeps a job from running: max_attempts does. Smaller priorities run first, unless largest_first is set.");
        offer(attempt_role(c));
        offer(role_for("priority", c));
        offer(role_for("priority", c).with("largest_first", true));
        offer(infer_status(c).setting);
        if (c.nullable) offer(role_for("locked_by", c));
        if (created_ != nullptr && created_->format == "epoch_seconds" && !c.nullable &&
            c.is_named({"delay"}))
            offer({"where", filters(c).has_elapsed_since(created_->name)});
    }

    void ask_about_value(Evidence c) {
        if (c.is_named({"headers"}) && can_hold_payload(c) && !sql::holds_bytes(c)) {
            ask_about(
                c, "Does {} hold the job's own headers?",
                "rowq adds headers of its own to the jobs that it pushes, such as the trace context. The headers of an email or a request are plain data.");
            return offer(role_for("headers", c));
        }
        ask_about(c, "Does the value of {} decide whether a job may run, or who runs it?");
        if (c.computed) return;
        if (c.shape == Shape::flag) offer(infer_status(c).setting);
        if (c.shape != Shape::label) return;
        offer(infer_status(c).setting);
        offer(role_for("kind", c));
        if (!is_text(c)) return;
        for (const char* role : {"queue", "partition_key", "payload"}) offer(role_for(role, c));
        offer(error_role(c));
        if (c.nullable) offer(role_for("locked_by", c));
    }

    void ask_about_time_zone() {
        for (const auto& c : survey_.columns()) {
            const bool has_zone =
                survey_.kind() == db::Kind::postgres
                    ? c.type.ends_with("with time zone")
                    : c.type.starts_with("timestamp") && survey_.kind() != db::Kind::sqlite;
            if (c.shape != Shape::time || is_integer(c) || has_zone) continue;
            const auto initial = sql::lower(c.default_value.value_or(""));
            const auto has = [&](const char* part) { return initial.find(part) != initial.npos; };
            if (has("utc")) continue;
            const auto zone = has("zone") || has("localtime") ? initial : survey_.local_time_zone();
            if (zone.empty()) continue;
            return ask(
                "time_zone", fmt::format("Does {} hold UTC?", c.name),
                fmt::format(
                    "Its type has no time zone, and the database uses {}. rowq reads it as UTC, so local times would make jobs run hours early or late: convert the table and its writers first.",
                    zone));
        }
    }

    void ask_about_table() {
        // A table that schedules or retries its rows, and cannot mark them as done, must delete them.
        const bool holds_work = settled("due_at") != nullptr || settled("attempt") != nullptr ||
                                settled("locked_until") != nullptr;
        if (!may_have_status_ && settled("processed_at") == nullptr &&
            !(holds_work && proposal_.questions.empty()))
            ask("ack", "May rowq run every row as a job, and DELETE it afterwards?",
                "No column is known to mark finished jobs. If one does, describe it as status or processed_at.");
        if (status_ != nullptr && !has_status("running") && settled("locked_until") != nullptr)
            ask("running", "Do other programs mark a running job with a status of its own?",
                "No such value was seen, so rowq would only write the lease. If there is one, add it to the status as running.");
        ask_about_time_zone();
        if (const auto tables = survey_.referring_tables(); !tables.empty())
            ask("references", "Is the whole state of a job in this table?",
                fmt::format(
                    "These tables refer to it: {}. rowq neither reads nor updates them, so it would run a job that they hold back.",
                    fmt::join(tables, ", ")));
    }

    const TableSurvey& survey_;
    Proposal proposal_{survey_.name()};
    Columns open_;                           // those that have neither a role nor a question yet
    const ColumnEvidence* status_ = nullptr; // if it is settled
    const ColumnEvidence* created_ = nullptr;
    bool may_have_status_ = false; // a status is settled, or is the subject of a question
};

} // namespace

Proposal infer_roles(const TableSurvey& survey) { return RoleInference(survey).run(); }

} // namespace rowq::detail::adopt
