// Quotes names and literals, joins fragments and numbers their placeholders.
#include "core/storage/sql/text.hpp"

#include <rowq/error.hpp>

#include <algorithm>

namespace rowq::detail::sql {

std::string lower(std::string_view text) {
    std::string result(text);
    for (char& c : result) {
        if (c >= 'A' && c <= 'Z') c = static_cast<char>(c - 'A' + 'a');
    }
    return result;
}

namespace {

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

std::string constant(const Value& value) {
    if (const auto* truth = std::get_if<bool>(&value)) return *truth ? "true" : "false";
    if (const auto* number = std::get_if<std::int64_t>(&value)) return std::to_string(*number);
    return literal(std::get<std::string>(value));
}

std::string quoted(
    std::string_view name, std::size_t max_bytes, std::string_view server, char mark) {
    if (name.empty()) throw Error(ErrorCode::invalid_config, "an SQL identifier is empty");
    if (name.find('\0') != std::string_view::npos)
        throw Error(ErrorCode::invalid_config, "an SQL identifier cannot contain a zero byte");
    if (name.size() > max_bytes) {
        std::string text("the name \"");
        text.append(name).append("\" is longer than ").append(std::to_string(max_bytes));
        text.append(" bytes, the maximum that rowq allows on ").append(server);
        throw Error(ErrorCode::invalid_config, text);
    }
    return enclosed(name, mark);
}

std::string is_one_of(const std::vector<Value>& values) {
    std::vector<std::string> texts;
    for (const auto& value : values) texts.push_back(constant(value));
    return texts.size() == 1 ? " = " + texts.front() : " IN (" + joined(texts, ", ") + ")";
}

std::string joined(const std::vector<std::string>& parts, std::string_view between) {
    std::string result;
    for (const auto& part : parts) {
        if (!result.empty()) result += between;
        result += part;
    }
    return result;
}

std::string index_name(std::string_view relation, std::string_view suffix, std::size_t max_bytes) {
    std::size_t size = relation.size();
    if (size + suffix.size() > max_bytes) {
        size = max_bytes - suffix.size();
        while (size > 0 && (static_cast<unsigned char>(relation[size]) & 0xC0U) == 0x80U) --size;
    }
    return std::string(relation.substr(0, size)).append(suffix);
}

std::string expressions(const ResultColumns& columns) {
    std::vector<std::string> texts;
    for (const auto& column : columns) texts.push_back(column.expression);
    return joined(texts, ", ");
}

std::vector<Output> outputs(const ResultColumns& columns) {
    std::vector<Output> kinds;
    for (const auto& column : columns) kinds.push_back(column.output);
    return kinds;
}

Sql Sql::value(Value constant) {
    Sql placeholder(Parameter::constant, false);
    placeholder.constants_.push_back(std::move(constant));
    return placeholder;
}

Sql& Sql::operator<<(const Sql& next) {
    constants_.insert(constants_.end(), next.constants_.begin(), next.constants_.end());
    for (const auto& [offset, parameter, shared, time] : next.placeholders_)
        placeholders_.push_back({text_.size() + offset, parameter, shared, time});
    text_ += next.text_;
    return *this;
}

Statement Sql::build(const Dialect& dialect, std::vector<Output> outputs) const {
    std::string text;
    std::vector<Parameter> bound;
    std::vector<TimeEncoding> times;
    std::size_t copied = 0;
    for (const auto& [offset, parameter, shared, time] : placeholders_) {
        std::size_t index = shared ? 0 : bound.size();
        while (index < bound.size() && (bound[index] != parameter || times[index] != time)) ++index;
        if (index == bound.size()) {
            bound.push_back(parameter);
            times.push_back(time);
        }
        text.append(text_, copied, offset - copied);
        text += dialect.placeholder(index + 1);
        copied = offset;
    }
    Statement statement(text.append(text_, copied), std::move(bound), std::move(outputs));
    if (std::ranges::count(times, TimeEncoding{}) < std::ssize(times))
        statement.time_encodings = std::move(times);
    statement.constants = constants_;
    return statement;
}

Sql operator+(Sql left, const Sql& right) {
    left << right;
    return left;
}

Sql separated(const std::vector<Sql>& parts, std::string_view separator) {
    Sql text;
    for (const auto& part : parts) {
        if (!text.empty() && !part.empty()) text << separator;
        text << part;
    }
    return text;
}

Sql conjunction(const std::vector<Sql>& conditions) { return separated(conditions, " AND "); }

Sql where(const std::vector<Sql>& conditions) {
    const Sql all = conjunction(conditions);
    return all.empty() ? all : " WHERE " + all;
}

} // namespace rowq::detail::sql
