// Input as people save, type and paste it gives the clean result, or an error that names the cause.
#include "cli/http_client.hpp"
#include "cli/program_fixture.hpp"
#include "dashboard/http/server.hpp"

#include <rowq/config.hpp>
#include <rowq/internal/checks.hpp>
#include <rowq/publisher.hpp>
#include <rowq/standard_table.hpp>

#include <nlohmann/json.hpp>

#include <mutex>

namespace rowq::test { namespace {

using namespace std::chrono_literals;

class TypedInput : public CliTest {
protected:
    using Texts = std::vector<std::string>;

    std::string succeeds(const std::string& command) const {
        const auto ended = run(command);
        EXPECT_EQ(ended.status, 0) << command << '\n' << ended.err;
        return ended.out;
    }
    void is_refused(const std::string& command, const std::string& cause) const {
        const auto ended = run(command);
        EXPECT_TRUE(ended.status == 1 || ended.status == 2) << command << ": " << ended.status;
        EXPECT_PRED_FORMAT2(testing::IsSubstring, cause, ended.err) << command;
        EXPECT_PRED_FORMAT2(testing::IsNotSubstring, "hunter2", ended.err) << command;
    }
    [[nodiscard]] Texts take(const std::string& column) {
        auto values = session().column("SELECT " + column + " FROM rowq_jobs ORDER BY id");
        session().run("DELETE FROM rowq_jobs");
        return values;
    }

    // The ways in which editors save these lines.
    [[nodiscard]] static Texts as_saved(const Texts& lines) {
        const auto joined = [&](const std::string& start, const std::string& end) {
            std::string text;
            for (const auto& line : lines) text.append(start).append(line).append(end);
            return text;
        };
        const std::string mark = "\xEF\xBB\xBF", clean = joined("", "\n");
        return {
            clean, clean.substr(0, clean.size() - 1), joined("", "\r\n"), mark + joined("", "\r\n"),
            joined("\r\n", "\r\n \t\r\n")};
    }
    const std::string in_utf16{"\xFF\xFEx\0\n\0", 6};
};
ROWQ_CASES(TypedInput, cases_where([](const Case& one) {
               return one.server == Server::sqlite && one.strategy == ClaimStrategy::lease;
           }));

TEST_P(TypedInput, lines_of_payloads) {
    for (const auto& text : as_saved({"a", " b\t", "ä"})) {
        folder.write("in", text);
        succeeds("rowq push --lines <in");
        EXPECT_EQ(take("payload"), (Texts{"a", " b\t", "ä"}));
        succeeds("rowq push <in");
        EXPECT_EQ(take("payload"), Texts{text}) << "a single payload stays as it is";
    }
    for (const auto& text : as_saved({"k\t1", "k\t2", "l\t"})) {
        folder.write("in", text);
        succeeds("rowq push --unique-lines <in");
        EXPECT_EQ(take("unique_key || '=' || payload"), (Texts{"k=1", "l="}));
    }
    succeeds(R"(printf 'a\rb\r\n\357\273\277a second file' | rowq push --lines)");
    EXPECT_EQ(take("payload"), (Texts{"a\rb", "a second file"}));
    folder.write("in", in_utf16);
    is_refused("rowq push --lines <in", "UTF-16");
    is_refused(R"(printf 'a\rb\r' | rowq push --lines)", "carriage return alone");
    is_refused(R"(printf 'k\t1\n\nk 2\n' | rowq push --unique-lines)", "line 3 has no tab");
    EXPECT_EQ(take("payload"), Texts{});
}

TEST_P(TypedInput, items_of_parallel_steps_and_an_outcome) {
    folder.write("job.sh", R"(rowq step --each --concurrency 1 s -- printf '<%s>' <in
        printf '\357\273\277drop\r\n' >"$ROWQ_OUTCOME")");
    for (const auto& text : as_saved({"a", "b c"})) {
        folder.write("in", text);
        succeeds("rowq push x");
        EXPECT_EQ(succeeds(work("--drain --max-attempts 1 --exec 'sh job.sh'")), "<a><b c>");
        EXPECT_EQ(take("payload"), Texts{});
    }
}

TEST_P(TypedInput, files_of_headers_and_secrets) {
    std::mutex mutex;
    Texts seen;
    const http::Server server({}, [&](const http::Request& request) {
        const std::lock_guard lock(mutex);
        seen.push_back(request.header("a").value_or("") + request.header("b").value_or(""));
        return http::Response();
    });
    const auto post = work("--drain --max-attempts 1 --header @headers --secret-file secret") +
                      " --post http://" + server.endpoint().to_string();
    const auto headers = as_saved({"A: 1", "B: 2"});
    const auto secrets = as_saved({"whsec_MfKQ9r8GKYqrTwjUPD8ILPZIo2LaLaSw"});
    for (std::size_t i = 0; i < headers.size(); ++i) {
        folder.write("headers", headers[i]);
        folder.write("secret", secrets[i]);
        succeeds("rowq push x && no_proxy=127.0.0.1 " + post);
    }
    folder.write("secret", in_utf16);
    is_refused(post, "the secret file secret is in UTF-16");
    const std::lock_guard lock(mutex);
    EXPECT_EQ(seen, Texts(headers.size(), "12"));
}

TEST_P(TypedInput, a_token_file) {
    for (const auto& text : as_saved({"0123456789abcdef "})) {
        folder.write("token", text);
        folder.write("url", "");
        const auto ui = start("exec rowq ui --listen 127.0.0.1:0 --token-file token >url");
        ASSERT_TRUE(eventually_says("url", 1));
        const auto url = lines("url").front();
        const auto reply = http_round_trip(
            static_cast<std::uint16_t>(std::stoi(url.substr(url.rfind(':') + 1))),
            "GET /api/info HTTP/1.1\r\nHost: localhost\r\nAuthorization: Bearer 0123456789abcdef\r\n\r\n");
        EXPECT_EQ(reply.status, 200);
    }
}

TEST_P(TypedInput, a_configuration_file) {
    const std::string dots(100, '.');
    for (const auto& text : as_saved(
             {"# " + dots, "[defaults]", R"(exec = """printf '"%s"' )" + dots + R"( "x"""")"})) {
        folder.write("rowq.toml", text);
        EXPECT_EQ(
            read_config(folder / "rowq.toml").defaults.handler.exec,
            R"(printf '"%s"' )" + dots + R"( "x")");
    }
    folder.write("rowq.toml", in_utf16);
    is_refused("rowq ls --config rowq.toml", "rowq.toml is in UTF-16");
    is_refused("rowq ls --config /dev/zero", "exceeds 16 MiB");
    for (const std::string part : {"a.", "'a' . ", R"("\"#".)"}) {
        std::string key;
        for (int i = 0; i < 200'000; ++i) key += part;
        for (const auto& text : {key + "a = 1", "[" + key + "a]", "b = {" + key + "a = 1}"}) {
            folder.write("rowq.toml", "\n" + text);
            is_refused("rowq ls --config rowq.toml", "rowq.toml:2: a key has more than 16 dots");
        }
    }
}

TEST_P(TypedInput, an_empty_value_is_an_error) {
    for (const std::string command :
         {"push x --delay", "push x --due-at", "push x --priority", "push x --queue",
          "push x --partition-key", "push x --unique-key", "push x --unique-key k --unique-window",
          "event e --keep", "pause --queue", "resume --queue", "limit --rate", "ls --limit",
          "schedule add s x --every 1h --kind", "work --exec true --drain --kind",
          "history settings --max-age", "cancel"})
        is_refused("rowq " + command + " ''", ": the value is empty");
    succeeds("rowq push '' && rowq event e ''");
    // In a job, an exit status would look like the failure of a step, or like a timeout.
    succeeds(work(R"(--drain --exec 'rowq step --backoff "" s -- true || touch went-on')"));
    EXPECT_PRED_FORMAT2(
        testing::IsSubstring, "--backoff: the value is empty", take("errors").at(0));
    EXPECT_FALSE(std::filesystem::exists(folder / "went-on"));
}

TEST_P(TypedInput, numbers_are_decimal) {
    succeeds("for n in 010 -08 +7; do rowq push x --priority $n; done; seq 9 | rowq push --lines");
    EXPECT_EQ(succeeds("rowq ls --limit 010 --json | wc -l"), "10\n");
    for (const std::string command :
         {"push x --priority 0x10", "push x --priority 9223372036854775808", "ls --limit 0b1",
          "doctor --max-dead-percent 0x1"})
        is_refused("rowq " + command, "decimal number");
    const auto priorities = take("priority");
    EXPECT_EQ(Texts(priorities.begin(), priorities.begin() + 3), (Texts{"10", "-8", "7"}));
}

TEST_P(TypedInput, times_and_sizes_as_other_programs_print_them) {
    for (const std::string time :
         {"2030-01-31T09:00:00.123456789Z", "2030-01-31t10:00:00,123456789+01:00",
          "2030-01-31 09:00:00.123456 +0000 UTC", "2030-01-31 09:00:00.123456 UTC"}) {
        succeeds("rowq push x --due-at '" + time + "'");
        EXPECT_EQ(take("retry_after"), Texts{"2030-01-31 09:00:00.123456"}) << time;
    }
    is_refused("rowq push x --due-at 2030-01-31T09:00", "lacks a UTC offset");
    is_refused("rowq push x --due-at 2030-02-31T09:00Z", "is not a valid date");
    const auto settings = nlohmann::json::parse(succeeds(
        "rowq history settings --json --max-bytes 1.5GB --log-bytes 2KiB --payload-bytes 0100"));
    EXPECT_EQ(settings.at("max_bytes"), 1'500'000'000);
    EXPECT_EQ(settings.at("log_bytes"), 2'048);
    EXPECT_EQ(settings.at("payload_bytes"), 100);
}

TEST(TypedValues, have_one_meaning_or_are_refused) {
    EXPECT_EQ(parse_duration("5 min"), 5min);
    EXPECT_EQ(parse_duration("1h30m"), 90min);
    EXPECT_EQ(parse_duration("2 weeks 1 day"), 15 * 24h);
    for (const char* text : {"", "5", "5M", "1 month", "1h30", "1h-5m", "5m s", "nans", "0x1s"})
        EXPECT_THROW(static_cast<void>(parse_duration(text)), Error) << text;
    for (const char* text : {"100/min", "100 / minute", "100/60s"}) {
        EXPECT_EQ(parse_rate(text).jobs, 100) << text;
        EXPECT_EQ(parse_rate(text).period, 1min) << text;
    }
    for (const char* text : {"100", "100/", "/s", "100/month", "1.5/s"})
        EXPECT_THROW(static_cast<void>(parse_rate(text)), Error) << text;
    EXPECT_EQ(parse_size("1.5GB"), 1'500'000'000U);
    EXPECT_EQ(parse_size("512 mib"), 512U << 20U);
    EXPECT_EQ(parse_size("64k"), 64'000U);
    for (const char* text : {"", "500", "1,5GB", "5iB", "1GB 5", "0MB", "100EB"})
        EXPECT_THROW(static_cast<void>(parse_size(text)), Error) << text;
}

TEST_P(TypedInput, a_refused_url_names_its_fault) {
    for (const auto& [url, cause] : std::vector<std::pair<std::string, std::string>>{
             {"sqlite:app.db\r", "control character"},
             {"postgresql://u:hunter2@localhost/d\r", "control character"},
             {"sqlite:app.db ", "a space after its path"},
             {"sqlite:///./app.db", "write sqlite:./app.db"},
             {"sqlite:///no-such-folder/app.db", "unlike in SQLAlchemy"},
             {"sqlite:///:memory:", "write sqlite::memory:"},
             {"sqlite+aiosqlite:///app.db", "no scheme sqlite+aiosqlite://"},
             {"jdbc:postgresql://localhost/d?password=hunter2", "starts with jdbc:"},
             {"\"postgresql://u:hunter2@localhost/d\"", "quotation mark"},
             {"password=hunter2 host=localhost", "NAME=VALUE"},
             {"u:hunter2://@localhost", "does not start with a scheme"},
             {"postgresql://u:hunter2@localhost/d?schema=public", "SCHEMA.rowq_jobs"},
             {"postgresql://u:hunter2@localhost/d?pgbouncer=true", "parameter: \"pgbouncer\""},
             {"postgresql://u@localhost/d?password=a&hunter2", "not a valid connection URL"},
             {"mysql://u:hunter2@localhost/d?useSSL=true", "remove useSSL"},
             {"mysql://u@localhost/d?hunter2", "has an option other than"}})
        is_refused("rowq init --db '" + url + "'", cause);
    is_refused("rowq work --post 'http://localhost/\r'", "control character");
    succeeds("rowq init --db \"sqlite:/./$PWD/absolute.db\"");
    EXPECT_EQ(succeeds("find . -name 'app.db*'"), "") << "no database was created";
}

TEST_P(TypedInput, a_payload_has_a_limit) {
    const auto bytes = [](std::size_t count) {
        return "head -c " + std::to_string(count) + " /dev/zero | tr '\\0' x | ";
    };
    for (const std::string command :
         {"push", "push --lines", "push --unique-lines", "schedule add s - --every 1h"})
        is_refused("rowq " + command + " </dev/zero", "exceeds 64 MiB");
    is_refused(bytes(max_payload_bytes + 1) + "rowq push --lines", "exceeds 64 MiB");
    Broker broker(succeeds("printf %s \"$ROWQ_DB\""));
    Publisher<std::string> publisher(broker, standard_table(), "default");
    EXPECT_THROW(publisher.push(std::string(max_payload_bytes + 1, 'x')), Error);
    EXPECT_EQ(take("id"), Texts{});
    session().run(
        "INSERT INTO rowq_jobs (payload) VALUES (hex(zeroblob(" +
        std::to_string(max_payload_bytes / 2 + 1) + ")))");
    EXPECT_EQ(
        succeeds(work("--drain --exec 'wc -c'")), std::to_string(max_payload_bytes + 2) + "\n");
}

TEST_P(TypedInput, a_queue_that_can_get_jobs_can_be_paused) {
    const std::string longest(255, 'q');
    succeeds("rowq push x --queue " + longest + " && rowq pause --queue " + longest);
    for (const std::string command :
         {"push x --queue ", "move 1 --to ", "schedule add s x --every 1h --queue "})
        is_refused("rowq " + command + longest + "q", "1 to 255 bytes");
    session().run("UPDATE rowq_jobs SET queue = 'r' || queue");
    EXPECT_EQ(succeeds(work("--drain --exec cat --queue r" + longest)), "x");
}

// Sanitizers keep freed memory in quarantine.
#ifndef ROWQ_SANITIZED
TEST_P(TypedInput, a_list_holds_one_large_payload_at_a_time) {
    succeeds("printf '%01000000d\\n' $(seq 30) | rowq push --lines");
    // The process waits for the reader, so it is alive when the first line has been read.
    const auto peak = succeeds(
        "sh -c 'echo $$ >pid; exec rowq ls --payload --json --limit 30' | "
        "{ head -c 1 >out; awk '/VmHWM/ {print $2}' /proc/$(cat pid)/status; cat >>out; }");
    EXPECT_LT(std::stol(peak), 60'000); // KiB
    ASSERT_EQ(lines("out").size(), 30U);
    EXPECT_EQ(nlohmann::json::parse(lines("out").back()).value("payload", "").size(), 1'000'000U);
}
#endif

}} // namespace rowq::test
