// Formats PostgreSQL array literals such as {1,2} and {"a","b"}.
#include "sql/postgres/lists.hpp"

#include "base/value_conversions.hpp"

#include <fmt/format.h>

#include <iterator>
#include <optional>

namespace rowq::detail::sql {

std::string postgres_list(std::span<const Id> ids) {
    std::string list = "{";
    for (const auto& id : ids) {
        if (list.size() > 1) list += ',';
        if (const auto* number = std::get_if<std::int64_t>(&id)) {
            fmt::format_to(std::back_inserter(list), "{}", *number);
            continue;
        }
        list += '"';
        for (const char c : std::get<std::string>(id)) {
            if (c == '"' || c == '\\') list += '\\';
            list += c;
        }
        list += '"';
    }
    return list + '}';
}

std::string postgres_list(std::span<const Timestamp> tokens, const TimeEncoding& encoding) {
    // Jobs from one claim share a token, so the formatted text is reused.
    std::string list = "{", element;
    std::optional<Timestamp> last;
    for (const Timestamp token : tokens) {
        if (token != last) {
            element = encoding.encode_as_text(token);
            if (!encoding.is_epoch) element = fmt::format("\"{}Z\"", element);
            last = token;
        }
        if (list.size() > 1) list += ',';
        list += element;
    }
    return list + '}';
}

std::string postgres_widest_type(const CatalogColumn* column) {
    if (column == nullptr) return "text";
    std::string type = column->type; // such as "timestamp(3) with time zone"
    if (const auto open = type.find('('); open != std::string::npos)
        type.erase(open, type.find(')') + 1 - open);
    if (type == "character") return "bpchar";
    return type == "smallint" || type == "integer" ? "bigint" : type;
}

} // namespace rowq::detail::sql
