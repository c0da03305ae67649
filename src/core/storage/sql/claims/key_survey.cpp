#include "core/storage/sql/claims/key_survey.hpp"

#include "core/foundation/base/uuid.hpp"
#include "core/foundation/base/value_conversions.hpp"
#include "core/storage/sql/claims/predicates.hpp"
#include "core/storage/sql/postgres/settle_and_renew.hpp"
#include "core/storage/sql/schema/column_types.hpp"

namespace rowq::detail::sql {

namespace {

TableSpec read_by_key(const TableSpec& table) {
    return table.ordered_by_key() ? table : table.with_key_access(KeyAccess::each_key);
}

std::string number_of(KeyState state) { return std::to_string(static_cast<int>(state)); }

std::optional<Statement> select_if_ids_are_cached(const TableSql& t) {
    if (!t.dialect.capabilities().caches_ids) return std::nullopt;
    return Statement(
        "SELECT 1 FROM pg_sequence WHERE seqrelid = to_regclass(pg_get_serial_sequence(" +
        literal(t.name) + ", " + literal(t.table.column(Role::id)) +
        ")) AND (seqcache > 1 OR seqincrement < 0)");
}

// Builds the expressions for the key in the column rowq_key.
class KeySurveySql {
public:
    KeySurveySql(const TableSql& t, bool has_all_times) : t_(t), has_all_times_(has_all_times) {}

    // Jumps from key to key with one index lookup each. MySQL cannot do that, so it reads a number of rows, and the
    // next page skips the other rows of the last key.
    [[nodiscard]] Statement page(const Sql& start) const {
        const auto rows = [&](const Sql& comparison) {
            return " FROM " + table_ + where({in_queue_, has_place_, key_ + comparison}) +
                   " ORDER BY " + key_ + " LIMIT ";
        };
        if (!t_.dialect.index_features().recursive_skip_scan)
            return t_.statement(
                states_of(
                    "SELECT rowq_key, count(*) AS rowq_size FROM (SELECT " + key_ + " AS rowq_key" +
                    rows(start) + Parameter::limit + ") AS rowq_page GROUP BY rowq_key") +
                " ORDER BY rowq_key");
        const auto first = [&](const Sql& comparison) {
            return "(SELECT " + key_ + rows(comparison) + "1)";
        };
        return t_.statement(
            "WITH RECURSIVE rowq_page(rowq_key, rowq_number) AS (SELECT " + first(start) +
            ", 1 UNION ALL SELECT " + first(" > rowq_key") +
            ", rowq_number + 1 FROM rowq_page WHERE rowq_key IS NOT NULL AND rowq_number < " +
            Parameter::limit + ") " +
            states_of("SELECT rowq_key, 1 AS rowq_size FROM rowq_page WHERE rowq_key IS NOT NULL"));
    }

    [[nodiscard]] Statement listed() const {
        return t_.statement(states_of(
            "SELECT rowq_key, 1 AS rowq_size FROM (" + select_listed_keys(t_, role_, "rowq_key") +
            ") AS rowq_listed"));
    }

    [[nodiscard]] Sql select_jobs() const {
        const Sql key =
            in_queue_.empty() ? key_ : "CASE WHEN " + in_queue_ + " THEN " + key_ + " END";
        return "SELECT " + t_.id + ", " + key + " FROM " + t_.name;
    }

    [[nodiscard]] const CatalogColumn* key_column() const { return t_.find(role_); }

private:
    // LIMIT makes the server compute each state once.
    [[nodiscard]] Sql states_of(const Sql& keys) const {
        Sql time = t_.has(Role::due_at) ? due_time() : "NULL";
        if (t_.has(Role::due_at) && !has_all_times_)
            time =
                "CASE WHEN rowq_state = " + number_of(KeyState::delayed) + " THEN " + time + " END";
        return "SELECT rowq_key, rowq_state, " + time + ", rowq_size FROM (SELECT rowq_key, " +
               state() + " AS rowq_state, rowq_size FROM (" + keys + ") AS rowq_keys LIMIT " +
               Parameter::limit + ") AS rowq_states";
    }

    [[nodiscard]] Sql state() const {
        const auto when = [](const Sql& condition, KeyState state) {
            return condition.empty() ? Sql() : " WHEN " + condition + " THEN " + number_of(state);
        };
        const Sql due = has_due_time(t_), unleased = has_no_active_lease(t_);
        if (t_.table.strict_order()) {
            const bool can_die = t_.table.dead_head_blocks() && t_.has(Role::failed_at);
            const Sql cases =
                when(can_die ? t_.column(Role::failed_at) + " IS NOT NULL" : "", KeyState::dead) +
                when(due.empty() ? due : "NOT " + due, KeyState::delayed) +
                when(unleased.empty() ? unleased : "NOT " + unleased, KeyState::busy);
            const Sql free = number_of(KeyState::free);
            return first(cases.empty() ? free : "CASE" + cases + " ELSE " + free + " END");
        }
        const Sql free = conjunction({due, unleased, t_.table.fifo() ? Sql() : has_handler(t_)});
        Sql state = "COALESCE(" + first(number_of(KeyState::free), free) + ", " +
                    first(number_of(KeyState::busy), due) + ", " +
                    first(number_of(KeyState::delayed)) + ")";
        if (!t_.has(Role::due_at)) return state;
        const Sql is_delayed =
            first(t_.column(Role::due_at)) + " > " + t_.time(Role::due_at, Parameter::now);
        Sql cases = sorts_by_time()
                        ? when(conjunction({is_delayed, has_one_priority()}), KeyState::delayed)
                        : Sql();
        // The search would read all jobs of a large key, which a claim need not do.
        if (!sorts_by_time() || t_.has(Role::priority))
            cases =
                cases +
                when(is_delayed + " AND " + first("1", {}, " OFFSET 200") + " = 1", KeyState::free);
        return "CASE" + cases + " ELSE " + state + " END";
    }

    [[nodiscard]] Sql due_time() const {
        const std::string due = t_.column(Role::due_at);
        if (t_.table.strict_order()) return first(due);
        Sql earliest =
            "(SELECT min(" + due + ") FROM " + table_ + where({of_key(), has_place_}) + ")";
        if (!sorts_by_time()) return earliest;
        if (has_one_priority().empty()) return first(due);
        return "CASE WHEN " + has_one_priority() + " THEN " + first(due) + " ELSE " + earliest +
               " END";
    }

    // With one priority, the first job of a key is then its earliest, however many follow.
    [[nodiscard]] bool sorts_by_time() const {
        return t_.sorts_by_due_time() && !t_.nullable(Role::due_at) && !t_.nullable(Role::priority);
    }

    [[nodiscard]] Sql has_one_priority() const {
        if (!t_.has(Role::priority)) return {};
        const std::string priority = t_.column(Role::priority);
        return first(priority) + " = (SELECT " + priority + " FROM " + table_ +
               where({of_key(), has_place_}) + " ORDER BY " + key_ + " DESC, " +
               t_.priority_order(true) + " LIMIT 1)";
    }

    [[nodiscard]] Sql of_key() const {
        if (t_.table.ordered_by_key()) return ordered_scan(t_, "rowq_key").filter;
        return conjunction({in_queue_, has_key(t_, "rowq_key")});
    }

    [[nodiscard]] Sql first(
        const Sql& value, const Sql& condition = {}, const char* offset = "") const {
        const std::string order = t_.table.ordered_by_key()
                                      ? ordered_scan(t_, "rowq_key").order_by
                                      : " ORDER BY " + key_ + ", " + t_.claim_order();
        return "(SELECT " + value + " FROM " + table_ + where({of_key(), has_place_, condition}) +
               order + " LIMIT 1" + offset + ")";
    }

    const TableSql& t_;
    const bool has_all_times_;
    const Role role_ = t_.table.ordered_by_key() ? Role::queue : Role::partition_key;
    const std::string key_ = t_.column(role_);
    const std::string table_ = t_.hinted(t_.claim_index().index);
    const Sql in_queue_ = t_.table.ordered_by_key() ? in_subscription_queue(t_) : in_queue(t_);
    const Sql has_place_ = t_.table.strict_order() ? may_be_head(t_) : is_pending(t_);
};

} // namespace

std::optional<KeyType> key_type_of(const Dialect& dialect, const CatalogColumn* key) {
    if (key == nullptr) return std::nullopt;
    if (!dialect.list_suffix(key->type).empty()) return std::nullopt; // its values are no plain ids
    if (is_integer(*key)) return KeyType::integer;
    if (is_text(*key)) return KeyType::text;
    if (key->type == "uuid" && !dialect.index_features().hints) return KeyType::uuid;
    return std::nullopt;
}

std::optional<Id> key_named(KeyType type, const std::string& name) {
    if (type == KeyType::integer) {
        if (const auto number = parse_number<std::int64_t>(name)) return Id(*number);
        return std::nullopt;
    }
    const bool fits = type == KeyType::uuid ? parse_uuid(name).has_value() : is_text_id(name);
    return fits ? std::optional(Id(name)) : std::nullopt;
}

std::optional<KeyState> read_key_state(const Value& value) {
    const auto number = as_integer(value);
    return number ? std::optional(static_cast<KeyState>(*number)) : std::nullopt;
}

std::optional<KeySurveyPlan> key_survey_plan(
    const Dialect& dialect, const TableSpec& table, const Catalog& catalog, bool has_all_times) {
    if (!table.ordered_by_key() && (!table.keyed() || table.fifo())) return std::nullopt;
    const TableSpec by_key = read_by_key(table);
    const TableSql t{dialect, by_key, catalog};
    const KeySurveySql keys(t, has_all_times);
    const auto key_type = key_type_of(dialect, keys.key_column());
    if (!key_type) return std::nullopt;
    // The casts keep the bounds within reach of PostgreSQL's smaller integer types.
    const auto bound = [&](Parameter parameter) {
        return dialect.capabilities().checks_parameter_range ? "CAST(" + parameter + " AS bigint)"
                                                             : Sql(parameter);
    };
    return KeySurveyPlan{
        .first_page = keys.page(" IS NOT NULL"),
        .next_page = keys.page(" > " + Parameter::key),
        .listed_keys = keys.listed(),
        .jobs_in_range = t.statement(
            keys.select_jobs() +
            where(
                {t.id + " > " + bound(Parameter::cursor_id),
                 t.id + " <= " + bound(Parameter::id)}) +
            " ORDER BY " + t.id + " LIMIT " + Parameter::limit),
        .listed_jobs =
            t.statement(keys.select_jobs() + where({is_listed(t, Role::id, Parameter::ids)})),
        .recent_id = t.statement(
            "SELECT " + t.id + " FROM " + t.name + " ORDER BY " + t.id + " DESC LIMIT 1 OFFSET " +
            Parameter::limit),
        .cached_ids = select_if_ids_are_cached(t),
        .key_type = *key_type};
}

bool has_key_index(const Dialect& dialect, const TableSpec& table, const Catalog& catalog) {
    const auto [index, skips_finished] = choose_claim_index(dialect, read_by_key(table), catalog);
    return index != nullptr && skips_finished;
}

std::vector<NamedStatement> list_statements(const KeySurveyPlan& plan) {
    std::vector<NamedStatement> all;
    for (const auto* statement :
         {&plan.first_page, &plan.next_page, &plan.listed_keys, &plan.jobs_in_range,
          &plan.listed_jobs, &plan.recent_id})
        all.push_back({"watching partition keys", statement});
    return all;
}

// On MySQL, the empty branch of the union gives the keys the type and collation of their column.
Sql select_listed_keys(const TableSql& t, Role role, std::string_view alias) {
    const std::string as = " AS " + std::string(alias);
    if (t.dialect.index_features().hints)
        return "SELECT " + t.column(role) + as + " FROM " + t.name +
               " WHERE false UNION ALL SELECT " + Parameter::ids + t.list_suffix(role) + "...";
    if (t.dialect.capabilities().dynamic_types)
        return "SELECT value" + as + " FROM json_each(" + Parameter::ids + ")";
    return "SELECT unnest(CAST(" + Parameter::ids + " AS " + postgres_widest_type(t.find(role)) +
           "[]))" + as;
}

std::string list_of_keys(const Dialect& dialect, std::span<const Id> keys) {
    if (!dialect.index_features().hints) return dialect.list_of(keys);
    std::vector<std::string> rows;
    for (const Id& key : keys) rows.push_back(dialect.list_of({&key, 1}));
    return joined(rows, " UNION ALL SELECT ");
}

} // namespace rowq::detail::sql
