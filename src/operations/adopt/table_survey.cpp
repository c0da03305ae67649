#include "operations/adopt/table_survey.hpp"

#include "core/engine/preflight/role_checks.hpp"
#include "core/foundation/base/value_conversions.hpp"
#include "core/storage/query/bind.hpp"
#include "core/storage/sql/schema/column_types.hpp"
#include "operations/sql/table_survey.hpp"

#include <rowq/clock.hpp>
#include <rowq/table.hpp>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>

namespace rowq::detail::adopt {

namespace {

bool is_primary_key(const sql::Catalog& catalog, const sql::CatalogColumn& column) {
    return std::ranges::any_of(catalog.indexes, [&](const sql::CatalogIndex& index) {
        const bool is_key = index.name == "PRIMARY" || index.name.ends_with("_pkey") ||
                            index.name == "(rowid)" || index.name.starts_with("sqlite_autoindex");
        return is_key && index.columns == std::vector{column.name};
    });
}

const sql::CatalogColumn* find_id_column(const sql::Catalog& catalog) {
    const auto rank = [&](const sql::CatalogColumn& column) {
        const bool unique = catalog.is_unique({column.name});
        if (!unique && !catalog.ids_may_repeat) return 0;
        if (sql::lower(column.name) == "id") return 4;
        if (unique && is_primary_key(catalog, column)) return 3;
        if (sql::is_sequence(column)) return 2;
        return unique && !column.nullable ? 1 : 0;
    };
    const auto best = std::ranges::max_element(catalog.columns, {}, rank);
    return rank(*best) > 0 ? &*best : nullptr;
}

// Makes "runAt" and "run_at" equal.
std::string folded_name(std::string_view name) {
    std::string folded = sql::lower(name);
    std::erase(folded, '_');
    return folded;
}

// MySQL reports a string without quotes, or with its character set if it was given in brackets.
std::optional<std::string> constant_default(const sql::CatalogColumn& column) {
    if (!column.default_value || column.computed || sql::is_sequence(column)) return std::nullopt;
    std::string text = *column.default_value;
    std::erase(text, '\\');
    const auto open = text.find('\'');
    if (text.find('(') < open) return std::nullopt;
    return open == std::string::npos ? text : text.substr(open + 1, text.rfind('\'') - open - 1);
}

void add_index_evidence(ColumnEvidence& column, const sql::CatalogIndex& index) {
    const auto descends = [&](const auto& name) {
        return std::ranges::count(index.descending, name) > 0;
    };
    const auto& names = index.all_columns;
    if (const auto at = std::ranges::find(names, column.name); at != names.end()) {
        column.indexed = true;
        column.descends |= descends(*at) && at + 1 != names.end() && !descends(at[1]);
    }
    column.in_predicate |= sql::mentions_column(index.predicate, column.name);
    for (auto& value : sql::values_compared_with(index.predicate, column.name))
        column.compared.push_back(std::move(value));
}

// The format in which the number is a time between 2001 and 2128, if there is one.
std::string epoch_format(const std::string& text) {
    const auto number = parse_number<std::int64_t>(text).value_or(0);
    const auto is_recent = [](std::int64_t seconds) {
        return seconds >= 1'000'000'000 && seconds < 5'000'000'000;
    };
    return is_recent(number)          ? "epoch_seconds"
           : is_recent(number / 1000) ? "epoch_milliseconds"
                                      : "";
}

Shape shape_of(const ColumnEvidence& c) {
    const auto kind = sql::value_kind(c);
    if (c.type.ends_with("[]")) return Shape::array;
    if (kind == ValueKind::time || sql::lower(c.type) == "timestamptz") return Shape::time;
    if (kind == ValueKind::boolean) return Shape::flag;
    if (kind == ValueKind::uuid_bytes) return Shape::other;
    if (kind == ValueKind::json || sql::holds_bytes(c)) return Shape::document;
    const auto all = [&](auto test) {
        return !c.values.empty() && std::ranges::all_of(c.values, test);
    };
    const bool named_as_time =
        std::ranges::any_of(Words{"_at", "At", "_at_ms", "_until", "_after"}, [&](auto end) {
            return c.name.ends_with(end);
        });
    if (sql::is_integer(c)) {
        const bool epochs = !sql::is_sequence(c) &&
                            all([](const auto& value) { return !epoch_format(value).empty(); });
        return named_as_time || epochs ? Shape::time : Shape::integer;
    }
    if (!c.allowed.empty()) return Shape::label;
    if (!sql::is_text(c) && !c.type.empty()) return Shape::other;
    if (named_as_time || all([](const auto& value) { return parse_timestamp(value).has_value(); }))
        return Shape::time;
    return all([](const auto& value) { return value.find_first_of("{[") == 0; }) ? Shape::document
                                                                                 : Shape::label;
}

void add_time_evidence(ColumnEvidence& c, db::Kind kind, Timestamp now) {
    using namespace std::chrono;
    const bool is_epoch = sql::is_integer(c);
    std::set<std::string> formats;
    if (!is_epoch)
        formats.insert(
            sql::dialect_for(kind).time_precision(c) == 0 ? "whole_seconds" : "timestamp");
    // Milliseconds do not fit into 32 bits, but all of SQLite's integers have 64.
    else if (kind != db::Kind::sqlite && !c.type.starts_with("bigint"))
        formats.insert("epoch_seconds");
    for (const auto& value : c.values) {
        auto time = is_epoch ? Timestamp() : parse_timestamp(value).value_or(Timestamp());
        if (const auto format = epoch_format(value); is_epoch && !format.empty()) {
            formats.insert(format);
            const auto steps = parse_number<std::int64_t>(value).value_or(0);
            time = Timestamp(milliseconds(format == "epoch_seconds" ? steps * 1000 : steps));
        }
        // SQLite compares times as text, so a T or an offset from UTC would put them out of order.
        if (kind == db::Kind::sqlite && !is_epoch &&
            !value.starts_with(format_timestamp(time).substr(0, 19)))
            formats.insert("");
        const bool is_real = time > Timestamp(years(1)) && time < now + years(800);
        c.has_marker |= !is_real;
        c.has_future |= is_real && time > now + seconds(1);
    }
    if (formats.size() == 1) c.format = *formats.begin();
}

} // namespace

bool ColumnEvidence::is_named(Words names) const {
    return std::ranges::count(names, folded_name(name)) > 0;
}

bool ColumnEvidence::hints(Words parts) const {
    return std::ranges::any_of(parts, [folded = folded_name(name)](auto part) {
        return folded.find(part) != std::string::npos;
    });
}

std::string ColumnEvidence::summary() const {
    std::vector facts{shortened(type, 200) + (nullable ? "" : " NOT NULL")};
    if (computed) facts.emplace_back("computed");
    if (default_value)
        facts.push_back(
            (computed ? "from " : "default ") + shortened(initial.value_or(*default_value), 80));
    if (!allowed.empty() && !type.starts_with("enum"))
        facts.push_back("one of " + shortened(sql::joined(allowed, ", "), 200));
    else if (in_check)
        facts.emplace_back("in a CHECK constraint");
    if (indexed) facts.emplace_back(descends ? "indexed in descending order" : "indexed");
    if (in_predicate) facts.emplace_back("in the condition of an index");
    facts.push_back(
        cells.empty()
            ? "no rows"
            : fmt::format("set in {} of {} sampled rows", cells.size() - nulls, cells.size()));
    if (has_future) facts.emplace_back("some in the future");
    std::vector<std::string> examples;
    const std::size_t wanted = shape == Shape::time || shape == Shape::document ? 1 : 5;
    for (const auto& value : values) {
        if (examples.size() < wanted || &value == &*values.rbegin())
            examples.push_back(shortened(value, 30));
    }
    if (!examples.empty() && !sql::holds_bytes(*this))
        facts.push_back("such as " + sql::joined(examples, ", "));
    return printable(fmt::format("{}: {}.", name, fmt::join(facts, "; ")));
}

Timestamp database_time(db::Database& database) {
    const auto clock = sql::dialect_for(database.kind()).server_clock();
    return clock ? as_timestamp(query::fetch(database, *clock, {}).at(0, 0)).value()
                 : database.timeline().wall_time();
}

TableSurvey::TableSurvey(db::Database& database, std::string name)
    : database_(database), name_(std::move(name)) {
    catalog_ = preflight::read_catalog(database_, described());
    if (catalog_.columns.empty())
        throw Error(
            ErrorCode::schema, fmt::format(
                                   "there is no table {} in {}: check the name's case and schema",
                                   name_, database_.name()));
    if (const auto error = preflight::check_not_view(name_, catalog_))
        throw Error(error->code, error->text());
    const auto* found = find_id_column(catalog_);
    if (found == nullptr)
        throw Error(
            ErrorCode::schema,
            fmt::format(
                "{} has no column that a primary key or unique constraint covers alone; rowq needs one column that identifies each job, so add such a constraint or column",
                name_));
    id_ = *found;
    read_definitions();
    read_rows();
    classify();
}

TableSpec TableSurvey::described() const {
    return TableSpec(Access::description(rowq::table(name_).id(id_.name)));
}

std::vector<std::string> TableSurvey::wider_sample(const sql::CatalogColumn& column) const {
    return preflight::sample_values(database_, described(), column.name, 10'000);
}

std::string TableSurvey::local_time_zone() const {
    const auto found = query::fetch(database_, sql::select_default_time_zones(kind()), {});
    for (const auto& value : found.values) {
        auto zone = as_text(value).value_or("");
        if (!zone.ends_with("UTC") && !zone.ends_with("GMT") && zone != "+00:00") return zone;
    }
    return "";
}

std::vector<std::string> TableSurvey::referring_tables() const {
    const auto found =
        query::fetch(database_, sql::select_referring_tables(kind(), described()), {});
    std::vector<std::string> names;
    for (const auto& value : found.values) names.push_back(as_text(value).value_or(""));
    return names;
}

void TableSurvey::read_definitions() {
    const auto checks = preflight::check_constraints(database_, described());
    for (const auto& defined : catalog_.columns) {
        auto& column = columns_.emplace_back(ColumnEvidence{defined});
        if (!sql::is_filled_by_database(column)) column.default_value.reset(); // "default null"
        column.initial = constant_default(column);
        column.allowed = sql::enum_labels(column);
        if (column.allowed.empty()) column.allowed = sql::values_allowed_by(checks, column.name);
        column.max_length = sql::length_allowed_by(checks, column.name);
        column.bound = preflight::attempt_bound(checks, catalog_, column.name);
        column.in_check = sql::mentions_column(sql::check_clauses(checks), column.name);
        column.unique = catalog_.is_unique({column.name});
        for (const auto& index : catalog_.indexes) add_index_evidence(column, index);
    }
}

// The oldest rows show how jobs end, and the newest how they start.
void TableSurvey::read_rows() {
    const auto table = described();
    const sql::TableSql t{sql::dialect_for(kind()), table, catalog_};
    std::set<std::optional<std::string>> ids;
    for (const auto end : {sql::TableEnd::first, sql::TableEnd::last}) {
        const auto rows = query::fetch(database_, sql::select_sample_rows(t, end, 1'000), {});
        for (std::size_t row = 0; row < rows.rows(); ++row) {
            if (!ids.insert(as_text(rows.at(row, 0))).second) continue;
            for (std::size_t i = 0; i < columns_.size(); ++i) {
                auto& column = columns_[i];
                if (const auto& cell = column.cells.emplace_back(as_text(rows.at(row, i + 1))))
                    column.values.insert(*cell);
                else
                    ++column.nulls;
            }
        }
    }
}

void TableSurvey::classify() {
    const auto now = database_time(database_);
    std::set<std::string> units;
    for (auto& column : columns_) {
        column.shape = shape_of(column);
        if (column.shape != Shape::time) continue;
        add_time_evidence(column, kind(), now);
        if (sql::is_integer(column) && !column.values.empty()) units.insert(column.format);
    }
    // An epoch column without values has the unit on which all others agree.
    for (auto& column : columns_) {
        if (column.shape == Shape::time && column.format.empty() && column.values.empty() &&
            units.size() == 1)
            column.format = *units.begin();
    }
}

} // namespace rowq::detail::adopt
