#include "engine/control/conversion.hpp"

#include "engine/control/installation.hpp"
#include "engine/control/shared_state.hpp"
#include "engine/history/settings.hpp"
#include "foundation/base/json_object.hpp"
#include "foundation/base/stable_hash.hpp"
#include "foundation/base/value_conversions.hpp"
#include "foundation/runtime/deadline.hpp"
#include "storage/sql/control/conversion.hpp"

#include <rowq/internal/text.hpp>
#include <rowq/limit.hpp>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <map>
#include <sstream>

namespace rowq::detail::control {

namespace {

class Conversion {
public:
    explicit Conversion(Schema& schema) : schema_(schema) {}

    void run() {
        require_no_workers(schema_, action);
        // Once the conversion has begun, rowq 0.11 can no longer remove these obstacles.
        if (schema_.catalog_of(sql::migrations_table).find("schema_version") == nullptr) {
            require_last_migration();
            require_no_unfinished_steps();
        }
        for (const auto& table : sql::baseline_tables(control_)) reshape(table);
        require_no_workers(schema_, action); // one may have started just before the first change
        for (const auto& statement : sql_.updates) schema_.write(statement);
        if (!schema_.catalog_of(sql::unique_keys_of_0_11).columns.empty())
            schema_.write(sql_.copy_unique_windows);
        convert_rows(sql_.select_requests, &Conversion::convert_request);
        convert_rows(sql_.select_declared_limits, &Conversion::convert_declared_limit);
        convert_rows(sql_.select_schedules, &Conversion::convert_schedule);
        convert_rows(sql_.select_drops, &Conversion::convert_drops);
        schema_.write(sql_.delete_drops);
        convert_steps();
        for (const auto table :
             {std::string_view("rowq_run_stats"), sql::unique_keys_of_0_11, sql::table_of_0_11})
            schema_.alter(sql::drop_table(control_, table));
    }

private:
    using Row = std::span<const Value>;
    using Change = std::optional<db::Call>;

    static constexpr std::string_view action = "convert the control tables of rowq 0.11";

    static std::string text(const Value& value) { return as_text(value).value_or(""); }
    static std::int64_t number(const Value& value) { return as_integer(value).value_or(0); }

    void require_last_migration() {
        constexpr int last_migration = 15;
        if (number(schema_.read(sql_.select_last_migration).at(0, 0)) < last_migration)
            throw Error(
                ErrorCode::invalid_config,
                "the control tables are older than rowq 0.11: run \"rowq migrate\" with that version first");
    }

    void require_no_unfinished_steps() {
        const auto promises = schema_.catalog_of(sql::promises_table);
        const auto waits = schema_.catalog_of(sql::waits_table);
        for (const auto& name : schema_.read(sql_.select_tables_with_promises).values) {
            const auto table = text(name);
            const auto columns = schema_.catalog_of(table);
            if (columns.columns.empty()) continue; // it has been dropped
            const auto select =
                sql::select_unfinished_with_steps(control_, table, columns, promises, waits);
            std::vector<std::string> ids;
            for (const auto& id : schema_.read(select, {table}).values)
                ids.push_back(printable(text(id)));
            if (ids.empty()) continue;
            throw Error(
                ErrorCode::invalid_config,
                fmt::format(
                    "cannot {} while unfinished jobs have steps, which this version cannot replay: let rowq 0.11 "
                    "finish or cancel them, beginning with job {}",
                    action, fmt::join(ids, ", ")),
                {.table = table});
        }
    }

    void reshape(const sql::TableDefinition& table) {
        const auto catalog = schema_.catalog_of(table.name);
        const auto ddl = catalog.columns.empty() ? sql::create_control_table(control_, table)
                                                 : sql::reshape_table(control_, table, catalog);
        for (const auto& statement : ddl) schema_.alter(statement);
    }

    void convert_rows(const std::string& select, Change (Conversion::*convert)(Row)) {
        const auto rows = schema_.read(select);
        for (std::size_t i = 0; i < rows.rows(); ++i) {
            if (const auto change = (this->*convert)(rows.row(i)))
                schema_.write(std::span(&*change, 1));
        }
    }

    // The column job_id also held settings. Pauses and limits had a copy here, which applied even without
    // their own rows. Its text is "CONCURRENCY JOBS PERIOD BURST QUEUE", with 0 for what is not set.
    Change convert_request(Row row) {
        const auto table = text(row[0]), contents = text(row[2]), type = text(row[3]);
        if (std::ranges::count(sql::cancel_actions, type) > 0)
            return db::make_call(
                sql_.insert_cancel_request,
                {table, text(row[1]), contents, type, number(row[4]), number(row[5])});
        if (const auto settings = history::decode_settings(contents); settings && type == "history")
            return db::make_call(sql_.insert_history_settings, {table, settings->queue, contents});
        if (!type.starts_with("set ")) return std::nullopt;

        std::istringstream in(contents);
        std::array<Value, 4> limit;
        for (auto& value : limit) {
            if (std::int64_t read = 0; in >> read && read > 0) value = read;
        }
        std::string queue;
        std::getline(in.ignore(), queue, '\0');
        if (type == "set pause")
            return db::make_call(sql_.insert_pause, {table, queue, number(row[5])});
        return db::make_call(
            sql_.insert_limit, {table, queue, std::int64_t{type == "set per-key limit"}, limit[0],
                                limit[1], limit[2], limit[3]});
    }

    // A limit that differs from its last declaration has been set by an operator.
    Change convert_declared_limit(Row row) {
        const Rate rate{number(row[5]), std::chrono::milliseconds(number(row[6]))};
        const auto values = fmt::format(
            "{} {} {}", number(row[4]), rate.jobs > 0 ? to_string(rate) : "0", number(row[7]));
        if (values == text(row[3])) return std::nullopt;
        return db::make_call(
            sql_.forget_declaration, {text(row[0]), text(row[1]), number(row[2]), text(row[3])});
    }

    // The definition said whether a schedule is declared, and the progress began with its revision.
    Change convert_schedule(Row row) {
        const auto table = text(row[0]), name = text(row[1]);
        auto members = split_json_object(text(row[2]));
        if (!members) return std::nullopt;
        const bool is_declared = std::erase_if(*members, [](const JsonMember& one) {
                                     return one.name == "declared";
                                 }) > 0;
        const auto found =
            schema_.read(sql_.select_progress, {table, fmt::format("{:x}", stable_hash({name}))});
        const auto progress = found.rows() > 0 ? text(found.at(0, 0)) : "";
        return db::make_call(
            sql_.update_schedule,
            {table, name, join_json_object(*members), is_declared ? Value(std::string()) : Value(),
             progress.substr(progress.find(' ') + 1)});
    }

    Change convert_drops(Row row) {
        return db::make_call(
            sql_.update_drops, {text(row[0]), text(row[1]), number(row[2]), number(row[3])});
    }

    // All steps of a job change in one transaction, so that their positions do not repeat.
    void convert_steps() {
        for (std::string after = "steps:";;) {
            const auto owners = schema_.read(sql_.select_step_owners, {after}).values;
            if (owners.empty()) return;
            const auto rows = schema_.read(sql_.select_steps, {after, text(owners.back())});
            std::vector<db::Call> changes;
            std::map<std::pair<std::string, std::string>, std::size_t> positions;
            for (std::size_t i = 0; i < rows.rows(); ++i) {
                const auto row = rows.row(i);
                if (auto change = convert_step(row, positions[{text(row[0]), text(row[1])}]))
                    changes.push_back(std::move(*change));
            }
            if (!changes.empty()) schema_.write(changes);
            after = text(owners.back());
        }
    }

    // A record was named "INCARNATION:<type><use>:NAME", which does not tell in what order a handler asks
    // for its steps. So each becomes an entry that no handler asks for. Operators still see its value, and
    // a dead job that is redriven departs from its journal instead of repeating what it has done.
    Change convert_step(Row row, std::size_t& position) {
        constexpr std::string_view steps_and_waits = "szemrag", their_bookkeeping = "dMRc";
        const auto table = text(row[0]), owner = text(row[1]), name = text(row[2]);
        const auto first = name.find(':'), second = name.find(':', first + 1);
        if (second == std::string::npos) return std::nullopt;
        const auto is_among = [&](std::string_view types) {
            return std::ranges::count(types, name[first + 1]) > 0;
        };
        if (is_among(their_bookkeeping))
            return db::make_call(sql_.delete_step, {table, owner, name});
        if (!is_among(steps_and_waits)) return std::nullopt;
        return db::make_call(
            sql_.update_step,
            {table, owner, name, fmt::format("{}:j{}:", name.substr(0, first), position++),
             name.substr(second + 1) + " (rowq 0.11)"});
    }

    Schema& schema_;
    const sql::ControlSql& control_ = schema_.statements();
    const sql::ConversionSql sql_{control_};
};

} // namespace

// Another process may change a column between this one's look at the catalog and its statement.
bool convert_from_0_11(Schema& schema) {
    constexpr int max_attempts = 30;
    for (int attempt = 1; schema.has_tables_of_0_11(); ++attempt) try {
            Conversion(schema).run();
            return true;
        } catch (const Error& error) {
            const bool may_be_race = error.code() != ErrorCode::invalid_config &&
                                     !is_outage(error) &&
                                     error.cause() != ErrorCause::permission_denied;
            if ((!may_be_race || attempt == max_attempts) && schema.has_tables_of_0_11()) throw;
            runtime::pause(std::chrono::milliseconds(200));
        }
    return false;
}

} // namespace rowq::detail::control
