#include "mapping.hpp"

#include <rowq/json.hpp>

#include <fmt/format.h>

#include <algorithm>

namespace rowq::relay {

namespace {

Ordering default_order(const AnyTable& table) {
    const bool has_keys = table.has(Role::partition_key) && !table.is_optional(Role::partition_key);
    return has_keys && !table.has_order() ? Ordering::key : table.order();
}

std::string column_named(const AnyTable& table, std::string_view name) {
    for (const Role role : {Role::queue, Role::kind, Role::partition_key}) {
        if (name == to_string(role) && table.has(role)) return std::string(table.column(role));
    }
    return std::string(name);
}

std::map<std::string, std::string> headers_of(const Delivery& job) try {
    if (job.headers() == "{}") return {};
    const auto object = job.headers<nlohmann::json>(); // limits the depth
    if (!object.is_object()) throw std::runtime_error("they are not a JSON object");
    std::map<std::string, std::string> headers;
    for (const auto& [name, value] : object.get_ref<const nlohmann::json::object_t&>()) {
        if (value.is_null()) continue;
        headers.emplace(name, value.is_string() ? value.get<std::string>() : value.dump());
    }
    return headers;
} catch (const std::runtime_error& error) {
    throw Rejection(std::string("the job's headers are invalid: ") + error.what());
}

// Sets or removes a header that consumers rely on. A different value of the job's gets another name.
void set_reserved_header(
    Message& message, const std::string& name, const std::optional<std::string>& value) {
    if (const auto own = message.headers.extract(name); own && own.mapped() != value)
        message.headers["rowq-original-" + name] = own.mapped();
    if (value) message.headers[name] = *value;
}

// FNV-1a with 64 bits (RFC 9923). Unlike std::hash, it is the same in every build.
struct StableHash {
    void add(std::string_view part) noexcept {
        for (const char byte : part) mix(static_cast<unsigned char>(byte));
        mix(part.size());
    }
    void mix(std::uint64_t number) noexcept { value = (value ^ number) * 0x100000001b3U; }

    std::uint64_t value = 0xcbf29ce484222325U;
};

} // namespace

Mapping::Mapping(const AnyTable& table, const Options& options)
    : table_(table.has(Role::payload) ? table.to_table() : table.to_table().row_json()),
      name_(table.name()),
      created_at_(table.column(Role::created_at)),
      order_(options.order.value_or(default_order(table))),
      has_debezium_layout_(table.is_header_column("aggregatetype")) {
    if (!options.topic.empty())
        parse_topic(table, options.topic);
    else if (has_debezium_layout_)
        parse_topic(table, "outbox.event.{aggregatetype}");
    else if (options.all_queues)
        parse_topic(table, "{queue}");
    else
        topic_.push_back({options.queue.empty() ? name_ : options.queue, ""});
    if (!created_at_.empty()) read_column(table, created_at_);
}

void Mapping::parse_topic(const AnyTable& table, std::string_view topic) {
    for (auto rest = topic; !rest.empty();) {
        const auto open = rest.find_first_of("{}");
        auto& part = topic_.emplace_back(TopicPart{std::string(rest.substr(0, open)), ""});
        if (open == std::string_view::npos) return;
        const auto close = rest.find_first_of("{}", open + 1);
        if (rest[open] != '{' || close == std::string_view::npos || rest[close] != '}' ||
            close == open + 1)
            throw Error(
                ErrorCode::invalid_config,
                fmt::format(
                    R"(the topic "{}" has unmatched or empty braces: write it like "orders.{{kind}}")",
                    topic));
        part.column = column_named(table, rest.substr(open + 1, close - open - 1));
        read_column(table, part.column);
        rest.remove_prefix(close + 1);
    }
}

void Mapping::read_column(const AnyTable& table, const std::string& column) {
    if (!table.is_header_column(column) && added_columns_.insert(column).second)
        table_ = table_.implicit_header_column(column);
}

std::optional<std::string> Mapping::key_of(const Delivery& job) const {
    return orders_by_queue(order_) ? job.queue() : job.partition_key();
}

// A message broker or a consumer discards a message whose id it has seen. Other tables, other databases
// and a restored backup repeat a row's id, so the content and the creation time count as well.
std::string Mapping::id_of(
    const Delivery& job, const Message& message, std::string_view created_at) const {
    auto id = to_string(job.id());
    StableHash hash;
    for (const auto& part : {name_, id, job.queue(), job.kind(), job.partition_key().value_or("")})
        hash.add(part);
    hash.add(created_at);
    for (const auto& [name, value] : message.headers) {
        hash.add(name);
        hash.add(value);
    }
    if (const auto row = job.row_hash())
        hash.mix(*row);
    else
        hash.add(message.payload.value_or(""));
    constexpr std::size_t max_length = 64;
    std::erase_if(id, [](char c) { return c <= ' ' || c > '~'; });
    return fmt::format("{}-{:016x}", id.substr(0, max_length), hash.value);
}

TopicPattern Mapping::topic_pattern() const {
    return {topic_.front().text, topic_of([](const std::string&) { return "x"; })};
}

std::string Mapping::topic_of(const ColumnReader& value_of) const {
    std::string topic;
    for (const auto& [text, column] : topic_) {
        topic += text;
        if (column.empty()) continue;
        const auto value = value_of(column);
        if (value.empty())
            throw Rejection(
                fmt::format("the topic needs the column \"{}\", which is empty", column));
        topic += value;
    }
    return topic;
}

Message Mapping::message_of(const Delivery& job, const std::optional<std::string>& payload) const {
    Message message{.key = key_of(job), .headers = headers_of(job), .payload = payload};
    std::map<std::string, std::string> added;
    for (const auto& column : added_columns_) {
        auto header = message.headers.extract(column_header_prefix + column);
        if (!header) header = message.headers.extract(column);
        added[column] = header ? std::move(header.mapped()) : std::string();
    }
    const auto value_of = [&](const std::string& column) {
        const auto& values = added.contains(column) ? added : message.headers;
        const auto found = values.find(column);
        return found != values.end() ? found->second : std::string();
    };
    message.topic = topic_of(value_of);
    message.id = id_of(job, message, value_of(created_at_));
    set_reserved_header(message, "rowq-id", message.id);
    set_reserved_header(message, "rowq-key", message.key);
    set_reserved_header(
        message, "rowq-kind", job.kind().empty() ? std::nullopt : std::optional(job.kind()));
    if (has_debezium_layout_) set_reserved_header(message, "id", to_string(job.id()));
    return message;
}

} // namespace rowq::relay
