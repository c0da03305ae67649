#include "core/engine/preflight/registration.hpp"

#include <rowq/internal/text.hpp>

#include <fmt/format.h>

namespace rowq::detail::preflight {

Registration registration_of(const TableSpec& table) {
    Registration settings{table.strategy()};
    for (const auto& part : table.lock_key())
        settings.lock_key += part.is_column ? fmt::format("{{{}}}", part.text) : part.text;
    if (has_groups(table.ordering())) settings.order = table.ordering();
    return settings;
}

// `rowq init` registers the key "rowq:SCHEMA.TABLE:{id}".
bool is_default_lock_key(std::string_view key) noexcept {
    constexpr std::size_t max_bytes = 512;
    return key == plain_lock_key ||
           (key.size() <= max_bytes && key.starts_with("rowq:") && key.ends_with(":{id}") &&
            key.find_first_of("{}") == key.size() - plain_lock_key.size());
}

TableSpec with_registered_key(TableSpec table, const std::optional<Registration>& registered) {
    if (registered && is_default_lock_key(registered->lock_key) &&
        registration_of(table).lock_key == plain_lock_key)
        table.set_lock_key(registered->lock_key);
    return table;
}

std::string summary(const Registration& settings) {
    if (!settings.lock_key.empty())
        return fmt::format(
            "the {} strategy and lock key \"{}\"", to_string(settings.claim), settings.lock_key);
    if (!settings.order)
        return fmt::format("the {} strategy and no FIFO order", to_string(settings.claim));
    return fmt::format(
        "the {} strategy and the order {}", to_string(settings.claim), to_string(*settings.order));
}

std::string command_for(std::string_view subcommand, std::string_view table) {
    return fmt::format("rowq {} --table {}", subcommand, shell_word(table));
}

namespace {

std::string shell_options(const Registration& settings) {
    std::string options = fmt::format("--claim {}", to_string(settings.claim));
    if (!settings.lock_key.empty()) options += " --lock-key " + shell_word(settings.lock_key);
    if (settings.order) options.append(" --order ").append(to_string(*settings.order));
    return options;
}

} // namespace

std::string replace_command(std::string_view table, const Registration& wanted) {
    return fmt::format("{} {} --replace", command_for("register", table), shell_options(wanted));
}

Error conflict_error(
    std::string_view table, const Registration& registered, const Registration& wanted) {
    const auto text = fmt::format(
        "the table is registered with {}, which conflicts with {}: use the registered settings "
        "({} for a command); to change them for all jobs, stop the table's workers and run \"{}\"",
        summary(registered), summary(wanted), shell_options(registered),
        replace_command(table, wanted));
    return Error(ErrorCode::invalid_config, text).at(table, "");
}

} // namespace rowq::detail::preflight
