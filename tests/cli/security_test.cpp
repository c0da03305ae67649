// Hostile rows, names and servers, and the secrets that must not reach them.
#include "cli/program_fixture.hpp"
#include "core/foundation/platform/descriptor.hpp"

#include <netinet/in.h>
#include <nlohmann/json.hpp>
#include <sys/socket.h>

#include <array>
#include <string>
#include <thread>

namespace rowq::test { namespace {

using namespace std::string_literals;

class Hostile : public CliTest {
protected:
    // Expects success, and returns standard output.
    std::string output_of(const std::string& command) const {
        const auto ended = run(command);
        EXPECT_EQ(ended.status, 0) << command << ": " << ended.err;
        return ended.out;
    }
    static bool has(const std::string& text, std::string_view part) {
        return text.find(part) != std::string::npos;
    }
    void insert(const std::string& table, const std::string& values) {
        session().run("INSERT INTO " + table + " VALUES ('rowq_jobs', " + values + ")");
    }
    // The heartbeat is from the year 2255, so it stays live.
    void add_heartbeat(const std::string& name, const std::string& status) {
        insert(
            "rowq_workers", "'" + name + "', '" + name + "', '1', '" + status + "', 9000000000000");
    }

    const std::string deep = std::string(300'000, '[') + std::string(300'000, ']');
};
using HostileOnSqlite = Hostile;

ROWQ_CASES(Hostile, cases_of(ClaimStrategy::lease));
ROWQ_CASES(HostileOnSqlite, cases_where([](const Case& c) {
               return c.server == Server::sqlite && c.strategy == ClaimStrategy::lease;
           }));

TEST_P(Hostile, unreadable_heartbeats_are_skipped_and_reported) {
    output_of("rowq push x");
    add_heartbeat("deep", R"({"subscriptions":)" + deep + "}");
    add_heartbeat("huge", R"({"subscriptions":[{"queue":"default","workers":1e300}]})");
    add_heartbeat("good", R"({"subscriptions":[{"queue":"default","workers":3}],"new":[1]})");
    for (const char* command : {"rowq ls", "rowq explain 1", "rowq show 1"}) output_of(command);
    EXPECT_TRUE(has(output_of("rowq stats --json"), R"("workers":3})"));
    const auto workers = output_of("rowq workers");
    for (const char* part : {"0/3", "deep is skipped", "huge is skipped"})
        EXPECT_TRUE(has(workers, part)) << workers;
    EXPECT_TRUE(has(run("rowq doctor").out, "unreadable_heartbeat"));
}

TEST_P(Hostile, extreme_values_in_control_tables_stop_no_command) {
    const std::string min = "(-9223372036854775807 - 1)", max = "9223372036854775807";
    output_of("rowq push x && rowq schedule add good --every 1h x");
    const auto add_schedule = [&](const std::string& name, const std::string& definition) {
        session().run(
            "INSERT INTO rowq_schedules (table_name, name, revision, next_ms, definition, payload)"
            " VALUES ('rowq_jobs', '" +
            name + "', " + max + ", " + min + ", '" + definition + "', '')");
    };
    add_schedule("deep", R"({"headers":)" + deep.substr(280'000, 40'000) + "}");
    add_schedule("huge", R"({"every_ms":1e300})");
    insert("rowq_pauses", "'other', " + min + ", 7");
    insert("rowq_cancel_requests", "'a', 'not a number', 'remove', " + min + ", " + max);
    insert(
        "rowq_limits",
        "'default', 0, " + max + ", " + max + ", " + min + ", " + max + ", NULL, " + max);
    insert("rowq_limit_usage", "'default', 0, 1, " + min + ", '1:x 2:1:" + max + ":0', " + max);
    for (const char* command :
         {"rowq stats", "rowq ls", "rowq explain 1", "rowq limit", "rowq workers"})
        output_of(command);
    const auto schedules = output_of("rowq schedule ls --json");
    EXPECT_TRUE(has(schedules, R"("every_seconds":3600)") && has(schedules, "cannot read"));
    EXPECT_FALSE(has(schedules, R"("every_seconds":0)")) << schedules;
    output_of("rowq pause");
    session().run("UPDATE rowq_pauses SET changed_ms = " + max);
    session().run("UPDATE rowq_schedules SET revision = " + max);
    output_of("rowq resume && rowq schedule add good --every 2h x");
    const auto worker = start("exec " + work("--listen 127.0.0.1:0 --exec 'echo ran >>log'"));
    EXPECT_TRUE(eventually_logs("ran"));
    worker->signal(SIGTERM);
    EXPECT_EQ(worker->wait().status, 0);
}

// Only SQLite lets a column hold a value of another type.
TEST_P(HostileOnSqlite, a_damaged_limit_or_pause_still_holds_jobs_back) {
    insert("rowq_limits", "'a', 0, 'many', NULL, NULL, NULL, NULL, 0");
    insert("rowq_limits", "'b', 0, NULL, 5, NULL, NULL, NULL, 0");
    insert("rowq_limits", "'c', 0, 9, NULL, NULL, NULL, NULL, 0");
    insert("rowq_limits", "'c', 'yes', 2, NULL, NULL, NULL, NULL, 0");
    insert("rowq_pauses", "'default', 'yesterday', 'yes'");
    const auto limits = output_of("rowq limit --json");
    EXPECT_EQ(std::ranges::count(limits, '\n'), 3) << limits;
    EXPECT_TRUE(has(limits, R"("concurrency":1)") && has(limits, R"("concurrency":2)")) << limits;
    output_of("rowq push x");
    EXPECT_TRUE(has(output_of("rowq explain 1"), "paused"));
}

TEST_P(HostileOnSqlite, deeply_nested_job_columns_are_shown_and_delivered) {
    output_of("rowq push x");
    session().run(
        "UPDATE rowq_jobs SET payload = '" + deep + R"(', headers = '{"a":)" + deep +
        R"(}', errors = '[{"message":)" + deep + "}]'");
    for (const char* command : {"rowq ls --json", "rowq show 1 --json", "rowq explain 1"})
        output_of(command);
    EXPECT_GT(std::stol(output_of(work("--drain --batch 2 --row-json --exec 'wc -c'"))), 1'200'000);
}

// Runs what the dashboard would show as a command, which is the text between backticks.
TEST_P(HostileOnSqlite, a_suggested_command_is_safe_to_paste_for_any_queue) {
    int id = 0;
    for (const auto& queue :
         {"a` or `touch pwned` `"s, "it's $(touch pwned)"s, "a\" or \"b"s, "a\nb\x1b\\"s,
          "--all"s}) {
        folder.write("queue", queue);
        output_of(R"sh(rowq push x --queue "$(cat queue)" && rowq pause --queue "$(cat queue)")sh");
        const auto explanation =
            nlohmann::json::parse(output_of("rowq explain --json " + std::to_string(++id)));
        const std::string fix = explanation.at("reasons").at(0).at("fix");
        ASSERT_EQ(std::ranges::count(fix, '`'), 2) << fix;
        EXPECT_EQ(fix.find_first_of("\"\n\x1b"), std::string::npos) << fix;
        const auto start = fix.find('`') + 1;
        folder.write("pasted", fix.substr(start, fix.rfind('`') - start));
        output_of("bash pasted && test ! -e pwned");
        EXPECT_EQ(session().number("SELECT sum(is_paused) FROM rowq_pauses"), 0) << fix;
    }
}

TEST_P(HostileOnSqlite, a_suggested_command_changes_only_its_job_for_any_id) {
    session().run("CREATE TABLE t (id text PRIMARY KEY, payload text, failed_at text)");
    folder.write(
        "t.toml",
        "[[table]]\nname = 't'\nid = 'id'\npayload = 'payload'\nfailed_at = 'failed_at'\n");
    session().run("INSERT INTO t VALUES ('1', '', '2020-01-01 00:00:00')");
    for (const std::string id : {"[1,2]", "--search=x", "++", "a; touch pwned"}) {
        session().run("INSERT INTO t VALUES ('" + id + "', 'x', '2020-01-01 00:00:00')");
        const auto note = run("rowq --config t.toml --table t explain -- '" + id + "'").out;
        const auto start = note.find("`rowq ");
        ASSERT_NE(start, std::string::npos) << note;
        const auto arguments = note.substr(start + 6, note.find('`', start + 1) - start - 6);
        output_of("rowq --config t.toml " + arguments + " && test ! -e pwned");
        EXPECT_EQ(
            session().column("SELECT id FROM t WHERE failed_at IS NOT NULL"), std::vector{"1"s})
            << arguments;
    }
}

TEST_P(HostileOnSqlite, the_commands_of_doctor_and_retry_name_the_table) {
    output_of("rowq init --table other && rowq push --table other x && rowq pause --table other");
    EXPECT_TRUE(has(run("rowq doctor --table other").out, "rowq resume --table other"));
    EXPECT_TRUE(has(run("rowq retry --table other 1").err, "rowq explain --table other 1"));
}

using ChildSecrets = Hostile;
ROWQ_CASES(ChildSecrets, cases_where([](const Case& c) {
               return c.server == Server::postgres && c.strategy == ClaimStrategy::lease;
           }));

TEST_P(ChildSecrets, are_not_inherited) {
    folder.write("rowq.toml", R"(
[[subscription]]
table = "rowq_jobs"
exec = "env >>exec"
[[subscription]]
table = "rowq_jobs"
queue = "hooks"
[[subscription.kind]]
name = "signed"
post = "http://127.0.0.1:1/"
secret_env = "SIGNING"
)");
    const std::string rowq =
        "SIGNING=MfKQ9r8GKYqrTwjUPD8ILPZIo2LaLaSw ROWQ_UI_TOKEN=MfKQ0123456789abcdef KEPT=1"
        " rowq --password-command 'env >>password; echo unused' ";
    output_of(rowq + "--config rowq.toml push x");
    output_of(rowq + "--config rowq.toml work --drain");
    for (const std::string file : {"exec", "password"}) {
        const auto environment = output_of("cat " + file);
        EXPECT_TRUE(has(environment, "KEPT=1") && !has(environment, "MfKQ")) << file;
    }
}

using StoredPasswords = Hostile;
ROWQ_CASES(StoredPasswords, cases_where([](const Case& c) {
               return c.server != Server::sqlite && c.strategy == ClaimStrategy::lease;
           }));

// PostgreSQL's socket needs no password, so it accepts any. The other servers have one in their URL.
TEST_P(StoredPasswords, are_masked_in_logs_errors_steps_and_progress) {
    const std::string url = output_of("printf %s \"$ROWQ_DB\"");
    const bool is_postgres = url.starts_with("postgres");
    const auto start = url.find(':', url.find("//")) + 1;
    const auto password =
        is_postgres ? "s3cret/w0rd&more" : url.substr(start, url.find('@') - start);
    const auto head = password.substr(0, 6), tail = password.substr(6);
    folder.write("password", password);
    folder.write("job.sh", "head='" + head + "' tail='" + tail + "'" + R"(
        say() { printf '%s' "$head"; sleep 0.1; printf '%s\n' "$tail"; }
        rowq job progress 50% "at $head$tail"
        until rowq show "$ROWQ_ID" | grep 'at \(\*\*\*\|'"$head"'\)' >progress; do sleep 0.1; done
        say; echo "url: $head$tail" | sed 's|/|%2f|; s|&|%26|'
        printf '%65533s%s' '' "$head"; sleep 0.1; echo "$tail"
        rowq step login -- sh -c 'echo "denied: $0" >&2; exit 1' "$head$tail"
        say >&2; exit 1)");
    for (const std::string source : {"--password-command 'cat password'", ""}) {
        const auto variable = source.empty() && is_postgres ? "PGPASSWORD=$(<password) " : "";
        output_of("rowq push --result x");
        static_cast<void>(
            run(variable + "rowq work --drain --max-attempts 1 --exec 'sh job.sh' "s + source));
        EXPECT_TRUE(has(output_of("cat progress"), "at ***"));
    }
    const auto stored = output_of("for id in 1 2; do rowq show $id; rowq show $id --json; done") +
                        run("rowq result 1").err + output_of("rowq history --json");
    EXPECT_TRUE(has(stored, "denied: ***")) << stored;
    EXPECT_FALSE(has(stored, head) || has(stored, tail)) << stored;
}

#if ROWQ_WITH_MYSQL

// Pretends to be a MySQL server without TLS, and asks its first client for an authentication plugin.
class MysqlImpostor {
public:
    MysqlImpostor(std::string greeting_plugin, std::string plugin) {
        sockaddr_in address{};
        address.sin_family = AF_INET;
        address.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
        socklen_t size = sizeof address;
        auto* generic = reinterpret_cast<sockaddr*>(&address);
        if (bind(listener_.get(), generic, size) != 0 || listen(listener_.get(), 1) != 0 ||
            getsockname(listener_.get(), generic, &size) != 0)
            throw std::runtime_error("no port to listen on");
        port = std::to_string(ntohs(address.sin_port));
        thread_ = std::jthread([=, this] { serve(greeting_plugin, plugin); });
    }
    ~MysqlImpostor() { shutdown(listener_.get(), SHUT_RDWR); }

    // Call after the client has ended. Returns the packets that it sent.
    [[nodiscard]] std::string received() {
        shutdown(listener_.get(), SHUT_RDWR);
        thread_.join();
        return received_;
    }

    std::string port;

private:
    void serve(const std::string& greeting_plugin, const std::string& plugin) {
        const platform::Descriptor client(accept4(listener_.get(), nullptr, nullptr, SOCK_CLOEXEC));
        shutdown(listener_.get(), SHUT_RDWR);
        const auto ask = [&](char sequence, const std::string& body) {
            const auto packet = std::string{static_cast<char>(body.size()), 0, 0, sequence} + body;
            send(client.get(), packet.data(), packet.size(), MSG_NOSIGNAL);
            std::array<char, 4'096> reply{};
            const auto size = recv(client.get(), reply.data(), reply.size(), 0);
            if (size > 0) received_.append(reply.data(), static_cast<std::size_t>(size));
        };
        // Protocol 10, with every capability of the lower half except TLS, and with plugins.
        ask(0, "\x0a"
               "8.0.0\0"
               "\1\0\0\0"
               "12345678\0"
               "\xdf\xf7\x2d\2\0\x08\0\x15"s +
                   std::string(10, '\0') + "123456789012\0"s + greeting_plugin + '\0');
        ask(2, "\xfe" + plugin + '\0' +
                   (plugin == "dialog" ? "\5Password:" : "12345678901234567890\0"s));
        if (plugin == "caching_sha2_password") ask(4, "\1\4"); // demands the whole password
    }

    platform::Descriptor listener_{socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0)};
    std::string received_;
    std::jthread thread_;
};

// 0.0.0.0 reaches this host, but rowq takes it for a remote one.
TEST(MysqlImpostors, get_the_password_only_if_the_url_allows_it) {
    const TemporaryFolder folder;
    const auto connect = [&](const std::string& host, const MysqlImpostor& server,
                             const char* options) {
        const auto url = "mysql://u:hunter2@" + host + ":" + server.port + "/d" + options;
        return Program("rowq stats", {"ROWQ_DB=" + url}, folder.path().string()).wait();
    };
    for (const auto& [host, plugin] :
         {std::pair{"127.0.0.1", "mysql_clear_password"},
          {"127.0.0.1", "dialog"},
          {"127.0.0.1", "mysql_old_password"},
          {"0.0.0.0", "sha256_password"},
          {"0.0.0.0", "caching_sha2_password"}}) {
        for (const char* greeting : {plugin, "mysql_native_password"}) {
            MysqlImpostor server(greeting, plugin);
            const auto ended = connect(host, server, "");
            EXPECT_EQ(server.received().find("hunter2"), std::string::npos) << plugin;
            EXPECT_NE(ended.err.find("allow_cleartext_password"), std::string::npos)
                << plugin << ": " << ended.err;
        }
    }
    MysqlImpostor server("mysql_native_password", "mysql_clear_password");
    connect("127.0.0.1", server, "?allow_cleartext_password=true");
    EXPECT_NE(server.received().find("hunter2"), std::string::npos);
}

#endif

}} // namespace rowq::test
