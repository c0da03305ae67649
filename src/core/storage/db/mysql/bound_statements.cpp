#include "core/storage/db/mysql/bound_statements.hpp"

#include "core/foundation/base/value_conversions.hpp"
#include "core/storage/db/errors.hpp"
#include "core/storage/db/mysql/text_protocol.hpp"

#include <array>
#include <new>
#include <optional>
#include <utility>

namespace rowq::detail::db {

namespace {

// Describes one value to the client library. Must outlive the execution, as must the value.
class BoundParameter {
public:
    MYSQL_BIND operator()(Null) const { return describe(MYSQL_TYPE_NULL, nullptr, 0); }
    MYSQL_BIND operator()(const bool& value) const { return describe(MYSQL_TYPE_TINY, &value, 1); }
    MYSQL_BIND operator()(const std::int64_t& value) const {
        return describe(MYSQL_TYPE_LONGLONG, &value, sizeof value);
    }
    MYSQL_BIND operator()(const double& value) const {
        check_finite(value);
        return describe(MYSQL_TYPE_DOUBLE, &value, sizeof value);
    }
    MYSQL_BIND operator()(const std::string& value) const {
        return describe(
            is_utf8(value) ? MYSQL_TYPE_STRING : MYSQL_TYPE_LONG_BLOB, value.data(), value.size());
    }
    MYSQL_BIND operator()(const Bytes& value) const {
        return describe(MYSQL_TYPE_LONG_BLOB, value.data(), value.size());
    }
    MYSQL_BIND operator()(Timestamp value) {
        time_ = timestamp_text(value);
        return describe(MYSQL_TYPE_STRING, time_.data(), time_.size());
    }

private:
    static MYSQL_BIND describe(enum_field_types type, const void* data, std::size_t size) {
        MYSQL_BIND bind{};
        bind.buffer_type = type;
        bind.buffer = const_cast<void*>(size == 0 ? "" : data); // a null pointer would send NULL
        bind.buffer_length = size;
        return bind;
    }

    TimestampText time_{};
};

// Receives one column of a prepared statement as text, so that read_field() can decode it.
class BoundColumn {
public:
    [[nodiscard]] MYSQL_BIND into(char* data, std::size_t size) {
        MYSQL_BIND bind{};
        bind.buffer_type = MYSQL_TYPE_STRING;
        bind.buffer = data;
        bind.buffer_length = size;
        bind.length = &length_;
        bind.is_null = &is_null_;
        return bind;
    }
    [[nodiscard]] MYSQL_BIND into_buffer() { return into(buffer_.data(), buffer_.size()); }

    // Returns the column's value in the current row, or empty if the client library fails.
    [[nodiscard]] std::optional<Value> read(MYSQL_STMT* statement, unsigned column) {
        if (is_null_ != 0) return Value();
        const MYSQL_FIELD& field = mariadb_stmt_fetch_fields(statement)[column];
        if (length_ <= buffer_.size()) return read_field(field, {buffer_.data(), length_});
        std::string content(length_, '\0');
        auto bind = into(content.data(), content.size());
        if (mysql_stmt_fetch_column(statement, &bind, column, 0) != 0) return std::nullopt;
        return read_field(field, content);
    }

private:
    std::array<char, 512> buffer_{}; // fits any number; longer values are fetched separately
    unsigned long length_ = 0;
    my_bool is_null_ = 0;
};

std::optional<Result> read_bound_result(MYSQL_STMT* statement) {
    const unsigned count = mysql_stmt_field_count(statement);
    if (count == 0)
        return changed_rows(mysql_stmt_affected_rows(statement), mysql_stmt_insert_id(statement));
    std::vector<BoundColumn> columns(count);
    std::vector<MYSQL_BIND> binds;
    binds.reserve(count);
    for (auto& column : columns) binds.push_back(column.into_buffer());
    if (mysql_stmt_bind_result(statement, binds.data()) != 0 ||
        mysql_stmt_store_result(statement) != 0)
        return std::nullopt;
    Result result;
    result.columns = count;
    for (const auto& field : std::span(mariadb_stmt_fetch_fields(statement), count))
        result.column_names.emplace_back(field.name);
    for (int status = mysql_stmt_fetch(statement); status != MYSQL_NO_DATA;
         status = mysql_stmt_fetch(statement)) {
        if (status != 0 && status != MYSQL_DATA_TRUNCATED) return std::nullopt;
        for (unsigned i = 0; i < count; ++i) {
            auto value = columns[i].read(statement, i);
            if (!value) return std::nullopt;
            result.values.push_back(std::move(*value));
        }
        ++result.affected;
    }
    return result;
}

std::optional<Result> execute_bound(
    MYSQL_STMT* statement, std::span<const std::size_t> order, const Parameters& values) {
    std::vector<BoundParameter> parameters(order.size());
    std::vector<MYSQL_BIND> binds(order.size());
    for (std::size_t i = 0; i < order.size(); ++i)
        binds[i] = std::visit(parameters[i], values.at(order[i]));
    if (mysql_stmt_bind_param(statement, binds.data()) != 0 || mysql_stmt_execute(statement) != 0)
        return std::nullopt;
    auto first = read_bound_result(statement);
    if (!first) return std::nullopt;
    while (mysql_stmt_more_results(statement) != 0) {
        if (mysql_stmt_next_result(statement) != 0 || !read_bound_result(statement))
            return std::nullopt;
    }
    mysql_stmt_free_result(statement);
    return first;
}

// Whether the statement has an asterisk other than that of count(*).
bool has_wildcard(std::string_view text) {
    while (!text.empty()) {
        if (take_token(text) == "*" && take_token(text) != ")") return true;
    }
    return false;
}

} // namespace

// A prepared statement is not reused in two cases. With SELECT *, the client library fails if the
// table has gained a column. If a parameter changes from a number to text, MySQL would still
// convert it to a number.
bool MysqlBoundStatements::Entry::accepts(const Parameters& values) {
    if (!has_fixed_columns || values.size() != types.size()) return false;
    for (std::size_t i = 0; i < types.size(); ++i) {
        const std::size_t type = values[i].index();
        if (types[i] == 0) types[i] = type;
        if (type != 0 && type != types[i]) return false;
    }
    return true;
}

MysqlBoundStatements::Outcome MysqlBoundStatements::run(MYSQL* connection, const Call& call) {
    const std::size_t values = call.parameters.size();
    cache_.begin_run();
    Entry* entry = cache_.find(*call.query);
    if (entry == nullptr || !entry->accepts(call.parameters)) {
        const bool escapes = (connection->server_status & SERVER_STATUS_NO_BACKSLASH_ESCAPES) == 0;
        auto [text, order] = to_positional(call.query->text(), values, escapes);
        static_cast<void>(cache_.make_room(1));
        MysqlStatement statement(mysql_stmt_init(connection));
        if (!statement) throw std::bad_alloc();
        if (mysql_stmt_prepare(statement.get(), text.data(), text.size()) != 0)
            return failure_of(statement.get());
        check_parameter_count(mysql_stmt_param_count(statement.get()), order.size());
        const bool fixed = mysql_stmt_field_count(statement.get()) == 0 || !has_wildcard(text);
        entry = &cache_.add(*call.query, {std::move(statement), std::move(order), {}, fixed});
        for (const Value& value : call.parameters) entry->types.push_back(value.index());
    }
    if (auto result = execute_bound(entry->statement.get(), entry->order, call.parameters))
        return std::move(*result);
    auto failure = failure_of(entry->statement.get());
    // No results follow an error. Clear the flag, or the client library would wait for more.
    connection->server_status &= ~unsigned{SERVER_MORE_RESULTS_EXIST};
    clear();
    return failure;
}

} // namespace rowq::detail::db
