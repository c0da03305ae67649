#include "core/storage/db/mysql/connect.hpp"

#include "core/foundation/platform/socket_options.hpp"
#include "core/storage/db/deadline.hpp"
#include "core/storage/db/known_passwords.hpp"
#include "core/storage/db/mysql/error.hpp"

#include <rowq/internal/certificates.hpp>

#include <arpa/inet.h>
#include <errmsg.h>
#include <fcntl.h>
#include <mysql.h>
#include <sys/socket.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstddef>
#include <cstdlib>
#include <new>
#include <optional>
#include <utility>

// Exported by Connector/C, but not declared in its headers.
// The callback runs after every read and write.
extern "C" int ma_pvio_register_callback(
    my_bool add, void (*callback)(int is_write, MYSQL*, const unsigned char*, std::size_t));

namespace rowq::detail::db {

SocketWatchdog::Timeout::Timeout(SocketWatchdog& watchdog, int socket, Time at)
    : watchdog_(watchdog), socket_(socket), at_(at) {
    const std::lock_guard lock(watchdog_.mutex_);
    watchdog_.timeouts_.push_back(this);
    const Time due = std::min(at, watchdog_.end_);
    if (due >= watchdog_.next_) return;
    watchdog_.next_ = due;
    watchdog_.service_.wake(watchdog_.service_.timeline().from_real(due));
}

SocketWatchdog::Timeout::~Timeout() {
    const std::lock_guard lock(watchdog_.mutex_);
    std::erase(watchdog_.timeouts_, this);
}

bool SocketWatchdog::Timeout::expired() const {
    const std::lock_guard lock(watchdog_.mutex_);
    return expired_;
}

void SocketWatchdog::set_shutdown_deadline(Time at) noexcept {
    const std::lock_guard lock(mutex_);
    end_ = at;
    next_ = Time::min();
    service_.wake();
}

SocketWatchdog::Time SocketWatchdog::shut_down_expired(Time now) {
    const std::lock_guard lock(mutex_);
    next_ = Time::max();
    for (Timeout* const entry : timeouts_) {
        const Time due = std::min(entry->at_, end_);
        if (entry->expired_) continue;
        if (due > now) {
            next_ = std::min(next_, due);
            continue;
        }
        entry->expired_ = true;
        ::shutdown(entry->socket_, SHUT_RDWR);
    }
    return next_;
}

namespace {

// Connector/C has no equivalent of ssl_mode=required: unless certificate verification is on, it
// authenticates in clear text when the server's greeting does not offer TLS. `required` therefore
// starts with verification on, and turns it off once the client has committed to a TLS handshake.
// If the callback that does so never runs, the connection is merely verified too strictly.

thread_local const MYSQL* awaiting_tls_request = nullptr;

void verify_certificate(MYSQL* connection, bool verify) {
    const my_bool value = verify ? 1 : 0;
    mysql_options(connection, MYSQL_OPT_SSL_VERIFY_SERVER_CERT, &value);
}

// With verification on, the first packet written is always the request to start TLS.
void after_mysql_io(int is_write, MYSQL* connection, const unsigned char*, std::size_t) {
    if (is_write == 0 || connection != awaiting_tls_request) return;
    awaiting_tls_request = nullptr;
    verify_certificate(connection, false);
    connection->client_flag &= ~CLIENT_SSL_VERIFY_SERVER_CERT; // older Connector/C reads this
}

// Connector/C 3.4 accepts any certificate of a local server unless it was given authorities.
void set_authorities(MYSQL* connection, const MysqlUrl& url) {
    const auto store =
        url.ca_file.empty() ? system_certificates() : CertificateStore{url.ca_file, {}};
    if (store.file.empty() && store.directory.empty())
        throw connect_error(
            url.name(), {CR_SSL_CONNECTION_ERROR, "HY000", ""},
            "this system has no trusted certificates: install ca-certificates, or set ssl_ca");
    if (!store.file.empty()) mysql_options(connection, MYSQL_OPT_SSL_CA, store.file.c_str());
    if (!store.directory.empty())
        mysql_options(connection, MYSQL_OPT_SSL_CAPATH, store.directory.c_str());
}

// Configures TLS for one connection attempt. With `required` or `verified`, nothing is sent to a
// server that does not offer TLS. Must live on the connecting thread during mysql_real_connect().
class MysqlTlsSetup {
public:
    MysqlTlsSetup(MYSQL* connection, const MysqlUrl& url) {
        // Registering is not thread safe, so do it before the first connection, even one without TLS.
        [[maybe_unused]] static const int registered = ma_pvio_register_callback(1, after_mysql_io);
        if (url.tls == MysqlTls::off || (url.tls == MysqlTls::preferred && url.uses_socket())) {
            verify_certificate(connection, false); // on by default since 3.4, and implies TLS
            return;
        }
        if (url.tls == MysqlTls::verified) set_authorities(connection, url);
        const my_bool use_tls = 1;
        mysql_options(connection, MYSQL_OPT_SSL_ENFORCE, &use_tls);
        verify_certificate(connection, url.tls >= MysqlTls::required);
        if (url.tls == MysqlTls::required) awaiting_tls_request = connection;
    }

    ~MysqlTlsSetup() { awaiting_tls_request = nullptr; }

    MysqlTlsSetup(const MysqlTlsSetup&) = delete;
    MysqlTlsSetup& operator=(const MysqlTlsSetup&) = delete;
};

// rowq's sessions use UTC, READ COMMITTED and strict mode. A backslash is an ordinary character in
// literals, as on other databases. wait_timeout is at its maximum of one year, because a session
// that holds a lock is idle for as long as the handler runs. The server's safeguards for interactive
// use would cut results short, or refuse rowq's statements.
constexpr std::string_view session_settings =
    "SET NAMES utf8mb4; SET SESSION time_zone = '+00:00', sql_mode = 'PIPES_AS_CONCAT,"
    "NO_BACKSLASH_ESCAPES,STRICT_ALL_TABLES,NO_ENGINE_SUBSTITUTION', autocommit = 1, "
    "completion_type = 0, wait_timeout = 31536000, sql_select_limit = 18446744073709551615, "
    "sql_safe_updates = 0, sql_big_selects = 1; "
    "SET SESSION TRANSACTION ISOLATION LEVEL READ COMMITTED";
constexpr std::string_view mariadb_settings =
    "; SET SESSION idle_transaction_timeout = 0, idle_readonly_transaction_timeout = 0, "
    "idle_write_transaction_timeout = 0";

// Keeps child programs from inheriting the socket, and enables TCP keepalives. They detect a dead
// peer within 30 seconds and stop firewalls from dropping an idle connection that holds a lock. The
// TCP options fail harmlessly on a Unix socket.
void configure_socket(int socket) {
    fcntl(socket, F_SETFD, FD_CLOEXEC);
    platform::enable_keepalives(socket, std::chrono::seconds(15), std::chrono::seconds(5), 3);
}

// Adds a connection's socket to a SocketGroup while the library is still connecting. The library
// reveals the socket only to a replacement for its own wait function.
class EarlySocketRegistration {
public:
    EarlySocketRegistration(MYSQL* connection, SocketGroup* sockets) : connection_(connection) {
        group = sockets;
        if (sockets != nullptr) mysql_optionsv(connection, MARIADB_OPT_IO_WAIT, &wait);
    }
    ~EarlySocketRegistration() {
        if (std::exchange(group, nullptr) != nullptr)
            mysql_optionsv(connection_, MARIADB_OPT_IO_WAIT, nullptr);
    }
    EarlySocketRegistration(const EarlySocketRegistration&) = delete;
    EarlySocketRegistration& operator=(const EarlySocketRegistration&) = delete;

private:
    // Returns 1 if the socket is ready, and 0 on a timeout or failure.
    static int wait(my_socket socket, my_bool reads, int milliseconds) noexcept try {
        group->add(socket);
        const auto limit = milliseconds > 0 ? std::chrono::milliseconds(milliseconds) : max_timeout;
        const Deadline deadline{std::chrono::steady_clock::now() + limit};
        if (wait_for(socket, static_cast<short>(reads != 0 ? POLLIN : POLLOUT), deadline) != 0)
            return 1;
        errno = ETIMEDOUT;
        return 0;
    } catch (const std::exception&) {
        return 0;
    }

    static inline thread_local SocketGroup* group = nullptr;
    MYSQL* connection_;
};

bool is_loopback_address(const std::string& host) {
    in_addr address{};
    return host == "::1" || (inet_pton(AF_INET, host.c_str(), &address) == 1 &&
                             ntohl(address.s_addr) >> 24U == IN_LOOPBACKNET);
}

// The server chooses the authentication plugin, in its greeting or later, so an impostor can ask for
// one that reveals the password. mysql_clear_password and dialog send it as it is. The two SHA-256
// plugins do so over TLS, and otherwise encrypt it with any key that the server offers. They are
// MySQL's default, so they stay allowed where the connection does not leave this host.
void restrict_authentication(MYSQL* connection, const MysqlUrl& url, bool has_password) {
    if (url.allow_cleartext_password || url.tls == MysqlTls::verified || url.uses_socket()) return;
    std::string allowed = "mysql_native_password,client_ed25519,parsec,auth_gssapi_client";
    if (!has_password || is_loopback_address(url.host))
        allowed += ",caching_sha2_password,sha256_password";
    else // the greeting names the server's default plugin, which need not be the user's
        mysql_options(connection, MYSQL_DEFAULT_AUTH, "mysql_native_password");
    if (mysql_optionsv(connection, MARIADB_OPT_RESTRICTED_AUTH, allowed.c_str()) != 0)
        throw Error(
            ErrorCode::connect,
            "libmariadb cannot restrict authentication plugins: install version 3.3 or later");
}

// The library's default socket is that of the system that it was built for. If it does not exist, this
// tries Debian's and Red Hat's. It never tries /tmp, where any user could listen for passwords.
// Returns null to leave the choice to the library.
const char* socket_of(const MysqlUrl& url) {
    if (!url.socket.empty()) return url.socket.c_str();
    if (!url.uses_socket() || std::getenv("MYSQL_UNIX_PORT") != nullptr) return nullptr;
    for (const char* const path :
         {MARIADB_UNIX_ADDR, "/run/mysqld/mysqld.sock", "/var/lib/mysql/mysql.sock"}) {
        if (access(path, F_OK) == 0) return path;
    }
    return nullptr;
}

bool set_up(MYSQL* connection) {
    const std::string text = mysql_session_setup(connection);
    int status = mysql_real_query(connection, text.data(), text.size());
    while (status == 0) status = mysql_next_result(connection);
    return status < 0; // negative: no more results; positive: error
}

} // namespace

// The setting came with a patch release of each series.
bool knows_snapshot_isolation(MYSQL* connection) {
    if (mariadb_connection(connection) == 0) return false;
    const unsigned long version = mysql_get_server_version(connection);
    for (const auto first : {100'618UL, 101'108UL, 110'006UL, 110'105UL, 110'204UL, 110'402UL}) {
        if (version / 100 == first / 100) return version >= first;
    }
    return version >= 110'502;
}

// Snapshot isolation would fail every claim that loses a race, and every ack after a lease renewal.
std::string mysql_session_setup(MYSQL* connection) {
    std::string text(session_settings);
    if (mariadb_connection(connection) == 0) return text;
    text += mariadb_settings;
    if (knows_snapshot_isolation(connection)) text += ", innodb_snapshot_isolation = OFF";
    return text;
}

MysqlHandle connect_mysql(
    const MysqlUrl& url, const ConnectHooks& hooks, std::chrono::milliseconds timeout,
    SocketWatchdog& watchdog, SocketGroup* sockets) {
    const auto fetched = hooks.fetch_password(url.name());
    const std::string& password = fetched ? *fetched : url.password;
    remember_password(password);
    // The library must be initialized once before any thread uses it.
    static const int ready = mysql_library_init(0, nullptr, nullptr);
    MysqlHandle handle(mysql_init(nullptr));
    if (ready != 0 || !handle) throw std::bad_alloc();
    const auto seconds = url.connect_timeout.value_or(
        std::max(std::chrono::ceil<std::chrono::seconds>(timeout), std::chrono::seconds(1)));
    const auto limit = static_cast<unsigned>(seconds.count());
    mysql_options(handle.get(), MYSQL_OPT_CONNECT_TIMEOUT, &limit);
    mysql_options(handle.get(), MYSQL_SET_CHARSET_NAME, "utf8mb4");
    restrict_authentication(handle.get(), url, !password.empty());
    const MysqlTlsSetup tls(handle.get(), url);
    std::optional<EarlySocketRegistration> registration(std::in_place, handle.get(), sockets);
    const auto or_null = [](const std::string& text) {
        return text.empty() ? nullptr : text.c_str();
    };
    constexpr unsigned long flags = CLIENT_FOUND_ROWS | CLIENT_MULTI_STATEMENTS;
    // Omit the host if a socket is given, because the library would prefer the host.
    const char* const host = url.socket.empty() ? or_null(url.host) : nullptr;
    const bool connected = mysql_real_connect(
                               handle.get(), host, url.user.c_str(), password.c_str(),
                               url.database.c_str(), url.port, socket_of(url), flags) != nullptr;
    registration.reset();
    if (connected && url.tls >= MysqlTls::required && mysql_get_ssl_cipher(handle.get()) == nullptr)
        throw connect_error(
            url.name(), {CR_SSL_CONNECTION_ERROR, "HY000", ""}, "the server offers no TLS");
    if (connected) {
        const auto socket = static_cast<int>(mysql_get_socket(handle.get()));
        configure_socket(socket);
        if (sockets != nullptr) sockets->add(socket);
        const SocketWatchdog::Timeout entry(
            watchdog, socket, SocketWatchdog::Time::clock::now() + seconds);
        if (set_up(handle.get())) return handle;
    }
    auto failure = failure_of(handle.get());
    if (fetched) failure.text = scrub(failure.text, {password});
    throw connect_error(url.name(), failure, url.without_passwords(failure.text));
}

} // namespace rowq::detail::db
