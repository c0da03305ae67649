// SQL fragments and settlement statements that all dialects share.
#include "sql/sql_builder.hpp"

#include <rowq/error.hpp>

#include <utility>

namespace rowq::detail::sql {

std::string lower(std::string_view text) {
    std::string result(text);
    for (char& c : result) {
        if (c >= 'A' && c <= 'Z') c = static_cast<char>(c - 'A' + 'a');
    }
    return result;
}

namespace {

constexpr std::string_view anything = "true";

std::string enclosed(std::string_view text, char mark) {
    std::string result(1, mark);
    for (const char c : text) {
        if (c == mark) result += mark;
        result += c;
    }
    return result + mark;
}

} // namespace

std::string literal(std::string_view text) { return enclosed(text, '\''); }

std::string quoted(std::string_view name, std::size_t longest, std::string_view server, char mark) {
    if (name.empty()) throw Error(ErrorCode::invalid_config, "an SQL identifier is empty");
    if (name.find('\0') != std::string_view::npos)
        throw Error(ErrorCode::invalid_config, "an SQL identifier cannot contain a zero byte");
    if (name.size() > longest) {
        std::string text("the name \"");
        text.append(name).append("\" is longer than ").append(std::to_string(longest));
        text.append(" bytes, the maximum that ").append(server).append(" allows");
        throw Error(ErrorCode::invalid_config, text);
    }
    return enclosed(name, mark);
}

std::string joined(const std::vector<std::string>& parts, std::string_view between) {
    std::string result;
    for (const auto& part : parts) {
        if (!result.empty()) result += between;
        result += part;
    }
    return result;
}

std::string index_name(std::string_view relation, std::string_view ending, std::size_t longest) {
    std::size_t size = relation.size();
    if (size + ending.size() > longest) {
        size = longest - ending.size();
        while (size > 0 && (static_cast<unsigned char>(relation[size]) & 0xC0U) == 0x80U) --size;
    }
    return std::string(relation.substr(0, size)).append(ending);
}

std::string expressions(const std::vector<ResultColumn>& columns) {
    std::vector<std::string> texts;
    for (const auto& column : columns) texts.push_back(column.expression);
    return joined(texts, ", ");
}

std::vector<Output> outputs(const std::vector<ResultColumn>& columns) {
    std::vector<Output> kinds;
    for (const auto& column : columns) kinds.push_back(column.output);
    return kinds;
}

SqlBuilder::SqlBuilder(
    const Dialect& dialect, const Table& table, const Catalog& catalog, bool nulls_first)
    : dialect_(dialect),
      table_(table),
      nulls_first_(nulls_first),
      passes_keys_(table.keyed()),
      excludes_ids_(true) {
    if (const auto* id = catalog.find(table.column(Role::id)))
        id_list_suffix_ = dialect.list_suffix(id->type);
    claims_ = choose_claim_index(dialect, table, catalog);
    if (table.fifo() && table.strategy() == ClaimStrategy::lease)
        leases_ = choose_lease_index(dialect, table, catalog);
    if (!table.has(Role::retry_after)) return;
    const auto* column = catalog.find(table.column(Role::retry_after));
    undated_ = column != nullptr && column->nullable;
}

std::string SqlBuilder::table_by(const CatalogIndex* index) const {
    if (index == nullptr || !dialect_.index_features().hints) return table();
    return table() + " FORCE INDEX (" + dialect_.quote(index->name) + ")";
}

void SqlBuilder::due(
    Writer& text, std::string_view glue, std::string_view readable, Instants instants) const {
    in_groups(text, glue);
    if (passes_keys_) {
        const auto [before, after] = dialect_.not_listed();
        text << glue << "COALESCE(" << text_of(column(Role::partition_key)) << before
             << Parameter::partition_keys << after << ", true)";
        glue = " AND ";
    }
    due_in_group(text, glue, readable, instants);
}

std::string SqlBuilder::text_of(std::string_view column) const {
    return "CAST(" + std::string(column).append(" AS ").append(dialect_.text_type()) + ")";
}

SqlBuilder SqlBuilder::of_group(std::string expression) const {
    SqlBuilder builder = *this;
    builder.group_ = std::move(expression);
    return builder;
}

SqlBuilder SqlBuilder::of_subscription(std::string_view dead_letter) const {
    SqlBuilder builder = *this;
    if (table_.all_groups())
        builder.groups_ = dead_letter.empty() || table_.ordered_by_key()
                              ? Groups::all
                              : Groups::all_but_dead_letters;
    return builder;
}

SqlBuilder SqlBuilder::for_ordered_scan() const {
    SqlBuilder builder = *this;
    builder.group_as_range_ = dialect_.index_features().prefers_primary_key &&
                              table_.has(Role::queue) && ordering().size() == 1 &&
                              claims_.index != nullptr && !claims_.index->predicate.empty();
    return builder;
}

// If an expression names the FIFO group, the order starts with the group column. Otherwise MySQL
// would sort all rows of the group.
std::string SqlBuilder::scan_order() const {
    return (group_as_range_ || !group_.empty() ? column(Role::queue) + ", " : "") + claim_order();
}

void SqlBuilder::in_groups(Writer& text, std::string_view& glue) const {
    if (!table_.has(Role::queue)) return;
    if (table_.queue_column() != nullptr) {
        in_queue(text, glue);
        glue = " AND ";
    }
    text << glue << column(Role::queue);
    glue = " AND ";
    const auto group_after = [&](std::string_view word) -> Writer& {
        return group_.empty() ? text << word << Parameter::group : text << word << group_;
    };
    if (groups_ == Groups::all) {
        text << " IS NOT NULL";
    } else if (groups_ == Groups::all_but_dead_letters) {
        text << " <> " << Parameter::destination;
    } else if (group_as_range_) {
        group_after(" BETWEEN ");
        group_after(" AND ");
    } else {
        group_after(" = ");
    }
}

void SqlBuilder::due_in_group(
    Writer& text, std::string_view glue, std::string_view readable, Instants instants) const {
    const auto condition = [&]() -> Writer& {
        text << glue;
        glue = " AND ";
        return text;
    };
    if (table_.has(Role::retry_after)) {
        const std::string instant = column(Role::retry_after);
        if (instants == Instants::null)
            condition() << instant << " IS NULL";
        else if (instants == Instants::given)
            condition() << instant << " <= " << Parameter::now;
        else if (instants == Instants::any)
            condition() << "(" << instant << " IS NULL OR " << instant << " <= " << Parameter::now
                        << ")";
    }
    if (const auto open = unfinished(); open != anything) condition() << open;
    if (table_.has(Role::locked_until))
        condition() << "(" << column(Role::locked_until) << " IS NULL OR "
                    << column(Role::locked_until) << " <= " << Parameter::lease_cutoff << ")";
    if (!readable.empty()) condition() << readable;
    if (excludes_ids_) id_not_in(condition(), Parameter::excluded_ids);
}

// COALESCE accepts NULL as the empty list, and keeps planners from choosing an index by the list.
void SqlBuilder::id_not_in(Writer& text, Parameter list) const {
    const auto [before, after] = dialect_.id_not_listed();
    text << "COALESCE(" << column(Role::id) << before << list << id_list_suffix_ << after
         << ", true)";
}

void SqlBuilder::not_skipped(Writer& text) const {
    if (!table_.has(Role::retry_after)) id_not_in(text << " AND ", Parameter::skipped_ids);
}

// "retry_after IS NULL OR retry_after <= now" is not one index range, so the query reads the two
// ranges separately, in index order. With priorities there would be two ranges per priority, so the
// condition filters an ordered index scan instead.
void SqlBuilder::select_due(
    Writer& text, std::string_view columns, std::string_view readable,
    std::string_view locking) const {
    const auto scan = for_ordered_scan();
    const auto select = [&](Instants instants) {
        text << "SELECT " << columns << " FROM " << table();
        scan.due(text, " WHERE ", readable, instants);
        text << " ORDER BY " << scan.scan_order() << " LIMIT " << Parameter::limit << locking;
    };
    if (!undated_) return select(Instants::given);
    if (table_.has(Role::priority)) return select(Instants::any);
    text << "SELECT * FROM (";
    select(nulls_first_ ? Instants::null : Instants::given);
    text << ") AS rowq_first UNION ALL SELECT * FROM (";
    select(nulls_first_ ? Instants::given : Instants::null);
    text << ") AS rowq_second LIMIT " << Parameter::limit;
}

std::vector<std::string> SqlBuilder::ordering() const {
    std::vector<std::string> order;
    for (const Role role : {Role::priority, Role::retry_after, Role::id}) {
        if (table_.has(role)) order.push_back(column(role));
    }
    return order;
}

std::string SqlBuilder::next_attempt() const {
    return column(Role::attempt) + " = " + counted_attempt();
}

// "+ 0" converts text to a number. SQLite would otherwise rank any text above the limit.
std::string SqlBuilder::counted_attempt() const {
    const std::string attempt = column(Role::attempt);
    return "CASE WHEN " + attempt + " + 0 >= 2147483647 THEN 2147483647 ELSE COALESCE(" + attempt +
           ", 1) + 1 END";
}

// The attempt comes first, because later assignments see the new locked_until on MySQL.
void SqlBuilder::set_lease(Writer& text) const {
    const std::string lease = column(Role::locked_until);
    if (table_.has_crash_marker()) {
        const std::string attempt = column(Role::attempt);
        text << attempt << " = CASE WHEN " << lease << " IS NOT NULL AND " << attempt
             << " + 0 >= " << Parameter::suspect_threshold << " THEN " << attempt << " ELSE "
             << counted_attempt() << " END, ";
    } else if (table_.has(Role::attempt)) {
        text << next_attempt() << ", ";
    }
    text << lease << " = " << Parameter::expiry;
}

ResultColumn SqlBuilder::crashed_attempt() const {
    return {
        "CASE WHEN " + column(Role::locked_until) + " IS NOT NULL THEN " + column(Role::attempt) +
            " END",
        Output::crashed_attempt};
}

std::string SqlBuilder::lock_key() const {
    std::vector<std::string> parts;
    for (const auto& part : table_.lock_key()) {
        if (part.is_column)
            parts.push_back("COALESCE(" + text_of(dialect_.quote(part.text)) + ", '')");
        else
            parts.push_back(literal(part.text));
    }
    return joined(parts, " || ");
}

std::vector<ResultColumn> SqlBuilder::results(int counted) const {
    std::vector<ResultColumn> columns{{column(Role::id), Output::id}};
    if (table_.has(Role::attempt)) {
        const std::string attempt = column(Role::attempt);
        columns.push_back(
            {counted == 0 ? "COALESCE(" + attempt + ", 1)" : attempt + " - 1", Output::attempt});
    }
    if (table_.has(Role::locked_until))
        columns.push_back({column(Role::locked_until), Output::token});
    if (table_.has(Role::headers)) columns.push_back({column(Role::headers), Output::headers});
    if (table_.all_groups()) columns.push_back(group_result());
    if (table_.keyed())
        columns.push_back({text_of(column(Role::partition_key)), Output::partition_key});
    if (table_.has(Role::payload)) {
        columns.push_back({column(Role::payload), Output::payload});
    } else {
        for (const auto& name : table_.row_columns())
            columns.push_back({dialect_.quote(name), Output::data});
    }
    return columns;
}

void SqlBuilder::where_row(Writer& text) const {
    text << " WHERE " << column(Role::id) << " = " << Parameter::id;
    if (table_.strategy() == ClaimStrategy::lease)
        text << " AND " << column(Role::locked_until) << dialect_.token_equals()
             << Parameter::token;
    if (table_.locks_separately()) text << dialect_.kept_row();
}

bool SqlBuilder::plays(const std::string& name, Role role) const {
    const auto* found = table_.find(role);
    return found != nullptr && found->name == name;
}

MovedColumns SqlBuilder::moved(const Catalog& catalog) const {
    MovedColumns moved;
    for (const auto& column : catalog.columns) {
        if (column.computed) continue;
        const std::string name = dialect_.quote(column.name);
        std::string value = name;
        if (plays(column.name, Role::locked_until)) value = "NULL";
        if (plays(column.name, Role::attempt) && table_.strategy() == ClaimStrategy::row_lock)
            value = counted_attempt();
        moved.names.push_back(name);
        moved.values.push_back(std::move(value));
    }
    return moved;
}

// Indexes with different definitions get different names, so that one can be added beside another.
IndexParts SqlBuilder::index_on(
    std::string ending, const std::string& order, std::string predicate) const {
    std::vector<std::string> columns;
    if (const auto* queue = table_.queue_column()) columns.push_back(dialect_.quote(*queue));
    if (table_.has(Role::queue)) columns.push_back(column(Role::queue));
    if (table_.has(Role::processed_at)) {
        ending += table_.all_groups() ? "_all_pending" : "_pending";
        if (!dialect_.index_features().partial)
            columns.insert(
                columns.end() - (table_.all_groups() ? 1 : 0), column(Role::processed_at));
    }
    columns.push_back(order);
    return {std::move(ending), "(" + joined(columns, ", ") + ")", std::move(predicate)};
}

IndexParts SqlBuilder::claim_index() const {
    return index_on(
        table_.ordered_by_key() ? "_by_key" : "_claim", claim_order(),
        table_.has(Role::processed_at) ? column(Role::processed_at) + " IS NULL" : "");
}

Statement SqlBuilder::look(std::optional<ResultColumn> further) const {
    std::vector<ResultColumn> columns{{column(Role::id), Output::id}};
    if (further) columns.push_back(std::move(*further));
    if (table_.strategy() == ClaimStrategy::lease)
        columns.push_back({column(Role::locked_until), Output::token});
    Writer text(dialect_);
    text << "SELECT " << expressions(columns) << " FROM " << table() << " WHERE "
         << column(Role::id) << " = " << Parameter::id;
    return text.returns(outputs(columns)).done();
}

std::string SqlBuilder::unfinished() const {
    std::vector<std::string> conditions;
    if (table_.has(Role::processed_at))
        conditions.push_back(column(Role::processed_at) + " IS NULL");
    if (!table_.condition().empty()) conditions.push_back("(" + table_.condition() + ")");
    return conditions.empty() ? std::string(anything) : joined(conditions, " AND ");
}

bool SqlBuilder::keeps_finished() const { return unfinished() != anything; }

void SqlBuilder::unfinished_rows(Writer& text, std::string_view glue) const {
    in_groups(text, glue);
    if (const auto open = unfinished(); open != anything) text << glue << open;
}

Statement SqlBuilder::due_groups(Writer numbered, std::string_view readable) const {
    auto source = numbered.done();
    Writer text(dialect_);
    text << "SELECT rowq_number FROM (";
    text.append(std::move(source));
    text << ") AS rowq_groups WHERE EXISTS (SELECT 1 FROM " << table();
    std::string_view glue = " WHERE ";
    if (table_.named_column().empty()) {
        in_groups(text, glue);
    } else {
        text << glue << dialect_.quote(table_.named_column()) << " = rowq_group";
        glue = " AND ";
    }
    due_in_group(text, glue, readable, undated_ ? Instants::any : Instants::given);
    text << ")";
    return text.returns({Output::seen}).done();
}

Statement SqlBuilder::unfinished(std::string_view readable) const {
    Writer text(dialect_);
    text << "SELECT 1 FROM " << pending_rows() << " WHERE true";
    unfinished_rows(text, " AND ");
    not_skipped(text);
    if (!readable.empty()) text << " AND " << readable;
    text << " LIMIT 1";
    return text.returns({Output::seen}).done();
}

void SqlBuilder::in_queue(Writer& text, std::string_view glue) const {
    if (const auto* queue = table_.queue_column())
        text << glue << dialect_.quote(*queue) << " = " << Parameter::queue;
}

void SqlBuilder::free_head(Writer& text, std::string_view readable) const {
    due_head(text, readable);
    none_in_flight(text, " AND ");
}

void SqlBuilder::due_head(Writer& text, std::string_view readable) const {
    text << "EXISTS (SELECT 1 FROM " << table() << " WHERE " << column(Role::id) << " = ";
    head(text, readable);
    due_in_group(text, " AND ", "", undated_ ? Instants::any : Instants::given);
    text << ")";
}

void SqlBuilder::head(Writer& text, std::string_view readable) const {
    text << "(SELECT " << column(Role::id) << " FROM " << pending_rows();
    const auto scan = for_ordered_scan();
    scan.unfinished_rows(text, " WHERE ");
    not_skipped(text);
    if (!readable.empty()) text << " AND " << readable;
    text << " ORDER BY " << scan.scan_order() << " LIMIT 1)";
}

void SqlBuilder::none_in_flight(Writer& text, std::string_view glue) const {
    if (table_.strategy() != ClaimStrategy::lease) return;
    text << glue << "NOT EXISTS (SELECT 1 FROM " << leased_rows();
    unfinished_rows(text, " WHERE ");
    text << " AND " << column(Role::locked_until) << " > " << Parameter::lease_cutoff << ")";
}

void SqlBuilder::none_leased(Writer& text, std::string_view glue) const {
    if (table_.strategy() != ClaimStrategy::lease) return;
    text << glue << "NOT EXISTS (SELECT 1 FROM " << leased_rows();
    unfinished_rows(text, " WHERE ");
    text << " AND " << column(Role::locked_until) << " IS NOT NULL)";
}

ResultColumn SqlBuilder::group_result() const {
    return {column(Role::queue), table_.ordered_by_key() ? Output::partition_key : Output::group};
}

IndexParts SqlBuilder::in_flight_index() const {
    const std::string lease = column(Role::locked_until);
    return index_on(
        table_.ordered_by_key() ? "_key_in_work" : "_in_work", lease, lease + " IS NOT NULL");
}

void SqlBuilder::lease_ended(Writer& text, std::string_view glue) const {
    unfinished_rows(text, glue);
    text << " AND " << column(Role::locked_until) << " <= " << Parameter::lease_cutoff;
}

std::string SqlBuilder::set_returned() const {
    if (table_.strategy() == ClaimStrategy::lease) return column(Role::locked_until) + " = NULL";
    return table_.strategy() == ClaimStrategy::row_lock && table_.has(Role::attempt)
               ? next_attempt()
               : "";
}

// Builds an UPDATE of one row. The SET list is `first` (such as "column = ", or empty), then
// `value`, then set_returned().
Statement SqlBuilder::update(std::string_view first, std::optional<Parameter> value) const {
    const std::string returned = set_returned();
    Writer text(dialect_);
    text << "UPDATE " << table() << " SET " << first;
    if (value) text << *value;
    if (!first.empty() && !returned.empty()) text << ", ";
    text << returned;
    where_row(text);
    return text.done();
}

Statement SqlBuilder::count_attempt() const { return update(next_attempt(), std::nullopt); }

Statement SqlBuilder::ack() const {
    Writer text(dialect_);
    if (table_.has(Role::processed_at)) {
        text << "UPDATE " << table() << " SET " << column(Role::processed_at) << " = "
             << Parameter::now;
        if (table_.strategy() == ClaimStrategy::lease)
            text << ", " << column(Role::locked_until) << " = NULL";
    } else {
        text << "DELETE FROM " << table();
    }
    where_row(text);
    return text.done();
}

Statement SqlBuilder::retry() const {
    return set_returned().empty() ? Statement{} : update("", std::nullopt);
}

Statement SqlBuilder::retry_after() const {
    if (!table_.has(Role::retry_after)) return {};
    return update(column(Role::retry_after) + " = ", Parameter::due_at);
}

Statement SqlBuilder::release_later() const {
    if (!table_.has(Role::retry_after) || !table_.has(Role::attempt) ||
        table_.strategy() == ClaimStrategy::row_lock)
        return {};
    const std::string attempt = column(Role::attempt);
    Writer text(dialect_);
    text << "UPDATE " << table() << " SET " << column(Role::retry_after) << " = "
         << Parameter::due_at << ", " << attempt << " = " << attempt << " - 1";
    if (table_.strategy() == ClaimStrategy::lease)
        text << ", " << column(Role::locked_until) << " = NULL";
    where_row(text);
    return text.done();
}

Statement SqlBuilder::release() const {
    const bool lease = table_.strategy() == ClaimStrategy::lease;
    const bool refunds = table_.strategy() != ClaimStrategy::row_lock && table_.has(Role::attempt);
    if (!lease && !refunds) return {};
    Writer text(dialect_);
    text << "UPDATE " << table() << " SET ";
    if (lease)
        text << column(Role::locked_until) << " = " << Parameter::released_lease
             << (refunds ? ", " : "");
    if (refunds)
        text << column(Role::attempt) << " = " << column(Role::attempt) << " - COALESCE("
             << Parameter::attempt_refund << ", 1)";
    where_row(text);
    return text.done();
}

Statement SqlBuilder::dead_letter_to_queue() const {
    const auto* queue = table_.queue_column();
    const std::string& group = queue != nullptr ? *queue : table_.column(Role::queue);
    return update(dialect_.quote(group) + " = ", Parameter::destination);
}

std::string SqlBuilder::same_columns(const Catalog& catalog) const {
    return "(SELECT count(*) FROM (" + dialect_.catalog_columns(table_).text +
           ") AS rowq_columns) = " + std::to_string(catalog.columns.size());
}

std::vector<Statement> SqlBuilder::dead_letter_to_table(
    const Catalog& catalog, std::string_view destination) const {
    const auto [names, values] = moved(catalog);
    Writer copy(dialect_), remove(dialect_);
    copy << "INSERT INTO " << dialect_.quote_table(destination) << " (" << joined(names, ", ")
         << ") SELECT " << joined(values, ", ") << " FROM " << table();
    where_row(copy);
    copy << " AND " << same_columns(catalog);
    remove << "DELETE FROM " << table();
    where_row(remove);
    std::vector<Statement> both;
    both.push_back(copy.done());
    both.push_back(remove.done());
    return both;
}

} // namespace rowq::detail::sql
