#include "core/storage/db/postgres/url.hpp"

#include "core/foundation/base/unique_handle.hpp"
#include "core/foundation/base/value_conversions.hpp"

#include <rowq/internal/certificates.hpp>

#include <libpq-fe.h>

#include <algorithm>
#include <array>
#include <cstdlib>
#include <utility>

namespace rowq::detail::db {

namespace {

// libpq quotes the URL or a part of it in parse errors. If it has a password, cuts the message at the
// first quote, unless that is the name of an option.
std::string parse_error_text(std::string text, const ServerUrl& url, bool has_password) {
    while (!text.empty() && text.back() == '\n') text.pop_back();
    const auto first = text.find('"');
    if (first == std::string::npos) return text;
    const auto quoted = text.substr(first + 1, text.rfind('"') - first - 1);
    if (!url.shows_option(quoted)) return has_password ? text.substr(0, first) + "..." : text;
    if (quoted == "schema" || quoted == "currentSchema" || quoted == "search_path")
        return text + "; remove it, and name the schema with the table, as in SCHEMA.rowq_jobs";
    return text + "; the options are those of libpq, such as sslmode";
}

PgOptions parse(const std::string& url, const ServerUrl& checked) {
    char* message = nullptr;
    const UniqueHandle<PQconninfoOption, PQconninfoFree> parsed(
        PQconninfoParse(url.c_str(), &message));
    const UniqueHandle<char, PQfreemem> owned(message);
    if (!parsed) {
        const bool has_password = checked.name() != url || url.find('@') != std::string::npos;
        checked.reject(
            message == nullptr ? "out of memory"
                               : parse_error_text(message, checked, has_password));
    }
    PgOptions options;
    for (const auto* option = parsed.get(); option->keyword != nullptr; ++option)
        if (option->val != nullptr) options.emplace(option->keyword, option->val);
    return options;
}

void add_defaults(PgOptions& options, std::chrono::milliseconds statement_timeout) {
    options["client_encoding"] = "UTF8"; // rowq uses UTF-8 for all text
    options.try_emplace("fallback_application_name", "rowq");
    // Detect an unreachable host within 30 seconds.
    options.try_emplace("keepalives_idle", "15");
    options.try_emplace("keepalives_interval", "5");
    options.try_emplace("keepalives_count", "3");
    const auto max_user_timeout = std::chrono::milliseconds(std::chrono::hours(24));
    options.try_emplace(
        "tcp_user_timeout", std::to_string(std::min(statement_timeout, max_user_timeout).count()));
}

// For sslrootcert=system, libpq asks OpenSSL, which may have been built for another system. This names
// the system's file instead, and keeps the rule that `system` implies sslmode=verify-full.
void locate_system_certificates(PgOptions& options) {
    const auto setting = [&](const char* key, const char* variable) -> std::string {
        if (const auto found = options.find(key); found != options.end()) return found->second;
        // A service file takes precedence over the environment, and only libpq reads it.
        if (options.contains("service") || std::getenv("PGSERVICE") != nullptr) return {};
        const char* const value = std::getenv(variable);
        return value == nullptr ? "" : value;
    };
    if (setting("sslrootcert", "PGSSLROOTCERT") != "system") return;
    const auto mode = setting("sslmode", "PGSSLMODE");
    if (!mode.empty() && mode != "verify-full") return; // libpq refuses this
    options["sslmode"] = "verify-full";
    const auto store = system_certificates();
    // libpq has no option for a directory, but OpenSSL reads SSL_CERT_DIR itself.
    if (!store.file.empty() && store.directory.empty()) options["sslrootcert"] = store.file;
}

std::vector<std::string> list_of(const PgOptions& options, const std::string& key) {
    std::vector<std::string> list;
    const auto found = options.find(key);
    if (found == options.end()) return list;
    std::string_view rest = found->second;
    for (;;) {
        const auto comma = rest.find(',');
        list.emplace_back(rest.substr(0, comma));
        if (comma == std::string_view::npos) return list;
        rest.remove_prefix(comma + 1);
    }
}

std::string setting_of(const PgOptions& options, const char* key, const char* variable) {
    if (const auto found = options.find(key); found != options.end()) return found->second;
    const char* const value = std::getenv(variable);
    return value == nullptr ? "" : value;
}

// Only libpq reads a service's settings, so naming one counts too.
bool has_chosen_mode(const PgOptions& options) {
    constexpr std::array<std::pair<const char*, const char*>, 3> modes{
        {{"sslmode", "PGSSLMODE"},
         {"channel_binding", "PGCHANNELBINDING"},
         {"service", "PGSERVICE"}}};
    const auto is_set = [&](const auto& mode) {
        return !setting_of(options, mode.first, mode.second).empty();
    };
    const bool knows_require_auth = PQlibVersion() >= 160000; // earlier ones ignore the variable
    return std::ranges::any_of(modes, is_set) ||
           (knows_require_auth && is_set(std::pair("require_auth", "PGREQUIREAUTH"))) ||
           setting_of(options, "gssencmode", "PGGSSENCMODE") == "require";
}

// libpq connects to a host's address if it has one, and otherwise to its name.
bool has_remote_host(const PgOptions& options) {
    const PgOptions given{
        {"host", setting_of(options, "host", "PGHOST")},
        {"hostaddr", setting_of(options, "hostaddr", "PGHOSTADDR")}};
    auto hosts = list_of(given, "host");
    const auto addresses = list_of(given, "hostaddr");
    hosts.resize(std::max(hosts.size(), addresses.size()));
    for (std::size_t i = 0; i < addresses.size(); ++i) {
        if (!addresses[i].empty()) hosts[i] = addresses[i];
    }
    return !std::ranges::all_of(hosts, is_local_host);
}

// Returns one set of options per host. Lists of mismatched length are left for libpq to reject.
std::vector<PgOptions> split_hosts(const PgOptions& options) {
    const auto hosts = list_of(options, "host");
    const auto addresses = list_of(options, "hostaddr");
    const auto ports = list_of(options, "port");
    const std::size_t count = std::max(hosts.size(), addresses.size());
    const auto fits = [count](const std::vector<std::string>& list) {
        return list.empty() || list.size() == count;
    };
    if (count < 2 || !fits(hosts) || !fits(addresses) || (ports.size() != 1 && !fits(ports)))
        return {options};
    std::vector<PgOptions> attempts;
    for (std::size_t i = 0; i < count; ++i) {
        PgOptions one = options;
        if (!hosts.empty()) one["host"] = hosts[i];
        if (!addresses.empty()) one["hostaddr"] = addresses[i];
        if (ports.size() == count) one["port"] = ports[i];
        attempts.push_back(std::move(one));
    }
    return attempts;
}

// Implements prefer-standby as libpq does: tries all hosts for a standby, then accepts any.
std::vector<PgOptions> with_preference(std::vector<PgOptions> attempts) {
    constexpr const char* key = "target_session_attrs";
    const auto wanted = attempts.front().find(key);
    if (attempts.size() < 2 || wanted == attempts.front().end() ||
        wanted->second != "prefer-standby")
        return attempts;
    std::vector<PgOptions> both = attempts;
    for (auto& options : both) options[key] = "standby";
    for (auto& options : attempts) {
        options[key] = "any";
        both.push_back(std::move(options));
    }
    return both;
}

} // namespace

std::string host_to_resolve(const PgOptions& options) {
    const auto host = setting_of(options, "host", "PGHOST");
    const bool is_one_name =
        !host.starts_with('@') && host.find_first_of("/,") == std::string::npos;
    const bool is_left_to_libpq =
        !setting_of(options, "hostaddr", "PGHOSTADDR").empty() ||
        !setting_of(options, "service", "PGSERVICE").empty() ||
        setting_of(options, "load_balance_hosts", "PGLOADBALANCEHOSTS") == "random";
    return is_one_name && !is_left_to_libpq ? host : "";
}

PostgresUrl::PostgresUrl(std::string_view url, std::chrono::milliseconds statement_timeout)
    : ServerUrl(url) {
    for (const auto& [key, value] : parts_of(url).options) {
        if (key != "pool_mode") continue;
        if (value != "session" && value != "transaction")
            reject("pool_mode must be session or transaction");
        pool_mode_ = value == "session" ? PoolMode::session : PoolMode::transaction;
    }
    const auto after_scheme = url.substr(url.find(':'));
    auto options = parse("postgresql" + without_option(after_scheme, "pool_mode"), *this);
    add_defaults(options, statement_timeout);
    locate_system_certificates(options);
    needs_proof_ = !has_chosen_mode(options) && has_remote_host(options);
    attempts_ = with_preference(split_hosts(options));
}

bool PostgresUrl::seeks_primary() const {
    if (attempts_.size() < 2) return false;
    const auto found = attempts_.front().find("target_session_attrs");
    const char* const wanted = found != attempts_.front().end()
                                   ? found->second.c_str()
                                   : std::getenv("PGTARGETSESSIONATTRS"); // as libpq does
    return wanted == nullptr || std::string_view(wanted) == "read-write";
}

std::optional<std::chrono::seconds> PostgresUrl::connect_timeout() const {
    const auto found = attempts_.front().find("connect_timeout");
    if (found == attempts_.front().end()) return std::nullopt;
    const int seconds = parse_number<int>(found->second).value_or(0);
    if (seconds <= 0) return std::nullopt;
    return std::chrono::seconds(seconds);
}

} // namespace rowq::detail::db
