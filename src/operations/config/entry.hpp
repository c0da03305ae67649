// Reads the values of one TOML table, with errors that give their line and column.
#pragma once

#include <rowq/config.hpp>

#include <fmt/format.h>
#include <fmt/ranges.h>
#include <toml++/toml.h>

#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

namespace rowq::detail::config {

// "FILE:LINE:COLUMN", or "FILE" if the position is unknown.
[[nodiscard]] std::string location(const std::string& file, const toml::source_region& where);

// Records the keys that are requested, so that finish() can reject all others. A reader must
// therefore request every key that it knows. All methods throw `invalid_config`.
class Entry {
public:
    using Read = std::function<void(Entry&)>;

    // `name` is the table's TOML name, such as "subscription.kind"; empty for the whole file.
    Entry(const std::string& file, std::string name, const toml::table& table)
        : file_(file), name_(std::move(name)), table_(table) {}

    [[nodiscard]] std::string location() const { return config::location(file_, source_); }
    [[nodiscard]] bool has(std::string_view key) const { return table_.contains(key); }

    // Makes finish() fail unless the condition holds. It reports a misspelled key first, because
    // that explains a missing one.
    void require(bool condition, std::string_view rule);
    // Like require(), for a check that throws Error.
    void attempt(const std::function<void()>& check);
    void finish() const;
    [[noreturn]] void reject(std::string_view key, std::string_view problem) const;

    [[nodiscard]] std::optional<std::string> text(std::string_view key);
    [[nodiscard]] std::optional<std::vector<std::string>> texts(std::string_view key);
    [[nodiscard]] std::map<std::string, std::string> named_texts(std::string_view key);
    [[nodiscard]] std::optional<bool> flag(std::string_view key);
    [[nodiscard]] std::optional<std::int64_t> integer(std::string_view key);
    [[nodiscard]] std::optional<int> number(std::string_view key, int min, int max);
    [[nodiscard]] std::optional<StatusValue> status_value(std::string_view key);
    [[nodiscard]] std::optional<PendingValues> pending_values(std::string_view key);
    [[nodiscard]] std::vector<std::string> keys() const;
    // Reads and checks the declared options of these scopes.
    [[nodiscard]] OptionValues options(std::initializer_list<Option::Scope> scopes);

    template <class T>
    [[nodiscard]] std::optional<T> parsed(std::string_view key, T (*parse)(std::string_view)) {
        const auto written = text(key);
        try {
            return written ? std::optional(parse(*written)) : std::nullopt;
        } catch (const Error& error) {
            reject(key, fmt::format("{}: {}", key, error.what()));
        }
    }
    [[nodiscard]] std::optional<std::chrono::milliseconds> duration(std::string_view key) {
        return parsed(key, parse_duration);
    }

    // Reads the name of an enumerator. `last` is the enumeration's greatest.
    template <class Enum>
    [[nodiscard]] std::optional<Enum> choice(std::string_view key, Enum last) {
        const auto written = text(key);
        if (!written) return std::nullopt;
        std::vector<std::string_view> names;
        for (int i = 0; i <= static_cast<int>(last); ++i) {
            const auto value = static_cast<Enum>(i);
            if (names.emplace_back(rowq::to_string(value)) == *written) return value;
        }
        names.pop_back();
        reject(
            key,
            fmt::format("{} must be {} or {}", key, fmt::join(names, ", "), rowq::to_string(last)));
    }

    // These call `read` for the table [key], or for each table [[key]], and then finish it.
    void section(std::string_view key, const Read& read);
    void each(std::string_view key, const Read& read);
    // Likewise for "name" or { column = "name", .. }: `read` gets the name and the other keys.
    void column(std::string_view key, const std::function<void(const std::string&, Entry&)>& read);

private:
    template <class T>
    [[nodiscard]] std::optional<T> get(std::string_view key, const char* expected);
    [[nodiscard]] StatusValue status_of(std::string_view key, const toml::node& node) const;
    [[nodiscard]] const toml::node* find(std::string_view key);
    [[nodiscard]] std::string name_of(std::string_view key) const;
    [[nodiscard]] std::string advice_for(std::string_view unknown) const;

    const std::string& file_;
    std::string name_;
    const toml::table& table_;
    toml::source_region source_ = table_.source();
    std::set<std::string, std::less<>> known_keys_;
    std::string problem_; // the first rule that is broken
};

} // namespace rowq::detail::config
