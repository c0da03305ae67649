#include "operations/config/entry.hpp"

#include "core/foundation/base/value_conversions.hpp"

#include <algorithm>
#include <numeric>

namespace rowq::detail::config {

namespace {

OptionValue option_value(const toml::node& node) {
    if (const auto* truth = node.as_boolean()) return truth->get();
    if (const auto* whole = node.as_integer()) return whole->get();
    if (const auto* word = node.as_string()) return word->get();
    if (const auto* list = node.as_array()) {
        std::vector<std::string> texts;
        for (const auto& element : *list) {
            if (!element.is_string()) return {};
            texts.push_back(element.as_string()->get());
        }
        return texts;
    }
    if (!node.is_table()) return {};
    std::map<std::string, std::int64_t> numbers;
    for (const auto& [key, element] : *node.as_table()) {
        if (!element.is_integer()) return {};
        numbers.emplace(key.str(), element.as_integer()->get());
    }
    return numbers;
}

} // namespace

std::string location(const std::string& file, const toml::source_region& where) {
    if (where.begin.line == 0) return file;
    return fmt::format("{}:{}:{}", file, where.begin.line, where.begin.column);
}

void Entry::require(bool condition, std::string_view rule) {
    if (!condition && problem_.empty()) problem_ = rule;
}

void Entry::attempt(const std::function<void()>& check) try {
    check();
} catch (const Error& error) {
    require(false, error.what());
}

void Entry::finish() const {
    for (const auto& key : keys()) {
        if (known_keys_.contains(key)) continue;
        const auto owner = name_.empty() ? "" : " of " + name_;
        reject(key, fmt::format("unknown key \"{}\"{}; {}", key, owner, advice_for(key)));
    }
    if (!problem_.empty()) throw Error(ErrorCode::invalid_config, location() + ": " + problem_);
}

std::string Entry::advice_for(std::string_view unknown) const {
    const auto distance = [&](const std::string& key) { return edit_distance(unknown, key); };
    const auto nearest = std::ranges::min_element(known_keys_, {}, distance);
    if (nearest != known_keys_.end() && distance(*nearest) <= (unknown.size() + 2) / 3)
        return fmt::format("did you mean \"{}\"?", *nearest);
    return fmt::format("the keys are {}", fmt::join(known_keys_, ", "));
}

void Entry::reject(std::string_view key, std::string_view problem) const {
    throw Error(
        ErrorCode::invalid_config,
        fmt::format("{}: {}", config::location(file_, table_.at(key).source()), problem));
}

const toml::node* Entry::find(std::string_view key) {
    known_keys_.emplace(key);
    return table_.get(key);
}

std::string Entry::name_of(std::string_view key) const {
    return fmt::format("{}{}{}", name_, name_.empty() ? "" : ".", key);
}

std::vector<std::string> Entry::keys() const {
    std::vector<std::string> all;
    for (const auto& [key, node] : table_) all.emplace_back(key.str());
    return all;
}

OptionValues Entry::options(std::initializer_list<Option::Scope> scopes) {
    OptionValues values;
    for (const auto& option : declared_options()) {
        const auto* node =
            std::ranges::count(scopes, option.scope) > 0 ? find(option.name) : nullptr;
        if (node == nullptr) continue;
        try {
            option.check(option.name, values[option.name] = option_value(*node));
        } catch (const Error& error) {
            reject(option.name, error.what());
        }
    }
    return values;
}

template <class T>
std::optional<T> Entry::get(std::string_view key, const char* expected) {
    const auto* node = find(key);
    if (node == nullptr) return std::nullopt;
    if (auto value = node->value_exact<T>()) return value;
    reject(key, fmt::format("{} must be {}", key, expected));
}

std::optional<std::string> Entry::text(std::string_view key) {
    return get<std::string>(key, "a string");
}

std::optional<bool> Entry::flag(std::string_view key) { return get<bool>(key, "true or false"); }

std::optional<std::int64_t> Entry::integer(std::string_view key) {
    return get<std::int64_t>(key, "a whole number");
}

std::optional<int> Entry::number(std::string_view key, int min, int max) {
    const auto value = integer(key);
    if (!value) return std::nullopt;
    if (*value < min || *value > max)
        reject(key, fmt::format("{} must be from {} to {}", key, min, max));
    return static_cast<int>(*value);
}

std::optional<std::vector<std::string>> Entry::texts(std::string_view key) {
    const auto* node = find(key);
    if (node == nullptr) return std::nullopt;
    const auto value = option_value(*node);
    if (const auto* all = std::get_if<std::vector<std::string>>(&value)) return *all;
    reject(key, fmt::format("{} must be an array of strings", key));
}

std::map<std::string, std::string> Entry::named_texts(std::string_view key) {
    std::map<std::string, std::string> all;
    section(key, [&](Entry& values) {
        for (const auto& name : values.keys()) all.emplace(name, values.text(name).value_or(""));
    });
    return all;
}

StatusValue Entry::status_of(std::string_view key, const toml::node& node) const {
    if (const auto* whole = node.as_integer()) return whole->get();
    if (const auto* truth = node.as_boolean()) return truth->get();
    if (const auto* word = node.as_string()) return word->get();
    reject(key, fmt::format("{} must be a string, an integer, true or false", key));
}

std::optional<StatusValue> Entry::status_value(std::string_view key) {
    const auto* node = find(key);
    return node == nullptr ? std::nullopt : std::optional(status_of(key, *node));
}

std::optional<PendingValues> Entry::pending_values(std::string_view key) {
    const auto* node = find(key);
    if (node == nullptr) return std::nullopt;
    const auto* list = node->as_array();
    if (list == nullptr) return PendingValues(status_of(key, *node));
    if (list->empty() || list->size() > max_pending_values)
        reject(key, fmt::format("{} takes 1 to {} values", key, max_pending_values));
    PendingValues values(status_of(key, list->front()));
    for (std::size_t i = 1; i < list->size(); ++i)
        values.others.at(i - 1) = status_of(key, list->at(i));
    return values;
}

void Entry::section(std::string_view key, const Read& read) {
    const auto* node = find(key);
    if (node == nullptr) return;
    if (!node->is_table()) reject(key, fmt::format("{} must be a table: [{}]", key, name_of(key)));
    Entry inner(file_, name_of(key), *node->as_table());
    read(inner);
    inner.finish();
}

void Entry::each(std::string_view key, const Read& read) {
    const auto* node = find(key);
    if (node == nullptr) return;
    if (!node->is_array_of_tables())
        reject(
            key,
            fmt::format("this key must be an array of tables: write it as [[{}]]", name_of(key)));
    for (const auto& one : *node->as_array()) {
        Entry inner(file_, name_of(key), *one.as_table());
        read(inner);
        inner.finish();
    }
}

void Entry::column(
    std::string_view key, const std::function<void(const std::string&, Entry&)>& read) {
    const auto* node = find(key);
    if (node == nullptr) return;
    if (!node->is_string() && !node->is_table())
        reject(key, fmt::format("{} needs a column's name", key));
    const toml::table no_options;
    Entry options(file_, std::string(key), node->is_table() ? *node->as_table() : no_options);
    options.source_ = node->source();
    const auto name = node->is_table() ? options.text("column") : node->value<std::string>();
    options.require(bool(name), fmt::format("{} needs a column's name: column = \"..\"", key));
    read(name.value_or(""), options);
    options.finish();
}

} // namespace rowq::detail::config
