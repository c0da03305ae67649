// rowq work --post against real servers, and its rules without I/O.
#include "cli/http_client.hpp"
#include "cli/program_fixture.hpp"
#include "dashboard/http/server.hpp"
#include "handlers/post/header_fields.hpp"
#include "handlers/post/reachability.hpp"
#include "handlers/post/response_rules.hpp"
#include "handlers/post/signing.hpp"
#include "handlers/usage_error.hpp"
#include "support/gate.hpp"
#include "support/paths.hpp"

#include <mutex>
#include <set>

namespace rowq::test { namespace {

using namespace std::chrono_literals;

constexpr const char* webhook_secret = "whsec_MfKQ9r8GKYqrTwjUPD8ILPZIo2LaLaSw";

TEST(PostRules, classify_statuses) {
    using handlers::post::StatusClass;
    const auto retried =
        handlers::post::parse_statuses(handlers::post::default_retry_statuses, 300, 599).value();
    const auto successful =
        handlers::post::parse_statuses(handlers::post::default_success_statuses, 200, 299).value();
    for (const long status : {200, 204, 299})
        EXPECT_EQ(
            handlers::post::classify_status(status, successful, retried), StatusClass::delivered);
    for (const long status : {408, 409, 429, 500, 599})
        EXPECT_EQ(
            handlers::post::classify_status(status, successful, retried), StatusClass::try_again);
    for (const long status : {300, 307, 400, 401, 404, 499, 600})
        EXPECT_EQ(
            handlers::post::classify_status(status, successful, retried), StatusClass::rejected);
    for (const char* list : {"", "200", "2xx", "600", "409,", "4x9", "4090", "-40", "xxx"})
        EXPECT_FALSE(handlers::post::parse_statuses(list, 300, 599)) << list;
    EXPECT_EQ(handlers::post::classify_status(200, {204}, retried), StatusClass::try_again);
}

TEST(PostRules, parse_and_bound_retry_after) {
    const auto delay = [](const char* value) {
        const std::chrono::sys_seconds now{784'111'717s}; // 1994-11-06 08:48:37
        return handlers::post::parse_retry_after(value, now).value_or(-1s).count();
    };
    EXPECT_EQ(delay("120"), 120);
    for (const char* date :
         {"Sun, 06 Nov 1994 08:49:37 GMT", "Sunday, 06-Nov-94 08:49:37 GMT",
          "Sun Nov  6 08:49:37 1994"})
        EXPECT_EQ(delay(date), 60) << date;
    for (const char* past : {"0", "Sat, 05 Nov 1994 08:49:37 GMT"}) EXPECT_EQ(delay(past), 1);
    for (const char* far : {"3601", "99999999999999999999999", "Fri, 31 Dec 9999 23:59:59 GMT"})
        EXPECT_EQ(delay(far), 3'600) << far;
    for (const char* malformed : {"", "-5", "1.5", "soon"})
        EXPECT_EQ(delay(malformed), -1) << malformed;
}

TEST(PostRules, encode_stored_text_and_check_given_headers) {
    using namespace std::string_literals;
    EXPECT_EQ(
        handlers::post::encode_field_value(" a b\r\n\0%\xc3\xa4 "s), "%20a b%0D%0A%00%25%C3%A4%20");
    const auto common = [](const std::string& line) {
        return handlers::post::common_headers({&line, 1});
    };
    for (const char* line :
         {"", "A", "A:", ": b", "A b: c", "A: b\r\nC: d", "Rowq-Id: 1", "CONTENT-LENGTH: 1"})
        EXPECT_THROW(common(line), handlers::UsageError) << line;
    EXPECT_EQ(std::ranges::count(common("content-type: a/b"), "Content-Type: application/json"), 0);
}

TEST(PostRules, sign_like_the_reference_implementation) {
    const std::string expected = "v1,g0hM9SsE+OTPJTGt/tmIKtSyZlE3uFJELVlNIOLJ1OE=";
    const auto sign = [](const std::string& secrets) {
        return handlers::post::Signer(secrets).sign(
            "msg_p5jXN8AQM9LWM0D4loKWxJek", 1'614'265'330, R"({"test": 2432232314})");
    };
    EXPECT_EQ(sign(webhook_secret), expected);
    EXPECT_EQ(
        sign(std::string(webhook_secret) + "\n" + (webhook_secret + 6) + "\n"),
        expected + " " + expected);
    for (const char* bad :
         {" ", "whsec_", "c2hvcnQ=", "MfKQ9r8GKYqrTwjUPD8ILPZIo2LaLa!w",
          "MfKQ9r8GKYqrTwjUPD8ILPZIo2LaLaSwA"})
        EXPECT_THROW(sign(bad), handlers::UsageError) << bad;
}

TEST(PostRules, keep_idempotency_keys_the_same_across_versions) {
    EXPECT_EQ(handlers::post::idempotency_key({"ab", "c"}), "430fb1b4ac43316eca81fab27a1930ab");
    EXPECT_NE(
        handlers::post::idempotency_key({"ab", "c"}), handlers::post::idempotency_key({"a", "bc"}));
}

TEST(PostRules, spread_the_returns_of_waiting_jobs) {
    const auto start = handlers::post::ReturnPacer::Time() + 1h;
    handlers::post::ReturnPacer pacer;
    EXPECT_EQ(pacer.next_delay(start, start), 1s);
    EXPECT_EQ(pacer.next_delay(start, start), 1'020ms);
    EXPECT_EQ(pacer.next_delay(start, start + 1min), 30s);
    for (int job = 0; job < 20'000; ++job) ASSERT_LE(pacer.next_delay(start, start + 1min), 5min);
    EXPECT_EQ(pacer.next_delay(start, start + 1h), 5min);
}

// The server's answer depends on the payload.
class Posting : public CliTest {
protected:
    [[nodiscard]] std::string url() const {
        return "http://" + server_.endpoint().to_string() + "/hook";
    }
    [[nodiscard]] std::string post(const std::string& options, const std::string& to = "") const {
        return "exec env no_proxy='*' " +
               work("--post '" + (to.empty() ? url() : to) + "' " + options);
    }
    void push(const std::string& arguments) const {
        ASSERT_EQ(run("rowq push --quiet " + arguments).status, 0);
    }
    [[nodiscard]] std::vector<http::Request> requests() const {
        const std::lock_guard lock(mutex_);
        return requests_;
    }
    [[nodiscard]] std::string errors_of(const std::string& payload) {
        return session().one("SELECT errors FROM rowq_jobs WHERE payload = '" + payload + "'");
    }
    [[nodiscard]] long long jobs_where(const std::string& condition) {
        return session().number("SELECT count(*) FROM rowq_jobs WHERE " + condition);
    }
    static bool has(const std::string& text, std::string_view part) {
        return text.find(part) != std::string::npos;
    }
    void create_certificate() const {
        ASSERT_EQ(
            run("openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -days 2 -subj /CN=test "
                "-addext subjectAltName=IP:127.0.0.1 -keyout key.pem -out cert.pem")
                .status,
            0);
    }
    // Returns the URL of a second endpoint, which refuses connections until open_faulty_endpoint().
    [[nodiscard]] std::string start_faulty_endpoint() {
        faulty_endpoint =
            start("exec python3 '" + source_folder() + "/tests/cli/data/faulty_endpoint.py' >port");
        EXPECT_TRUE(eventually_says("port", 1));
        return "http://127.0.0.1:" + lines("port").at(0);
    }
    void open_faulty_endpoint() {
        folder.write("up", "");
        EXPECT_TRUE(eventually_says("port", 2));
    }
    // Waits for a worker with --listen, which logs to the file `log`, to answer /readyz like this.
    [[nodiscard]] bool eventually_probes(int status, std::string_view words = "") const {
        if (!eventually_logs("listening on")) return false;
        const auto line = lines("log").front();
        const auto port = static_cast<std::uint16_t>(std::stoi(line.substr(line.rfind(':') + 1)));
        return eventually(
            soon,
            [&] {
                const auto reply = http_round_trip(port, "GET /readyz HTTP/1.1\r\nHost: x\r\n\r\n");
                return reply.status == status && has(reply.body, words);
            },
            50ms);
    }
    void TearDown() override { answer.open(); }

    Gate answer;
    std::unique_ptr<Program> faulty_endpoint;

private:
    // Escapes slashes, as some JSON encoders do.
    static std::string echo_of(const http::Request& request) {
        std::string text =
            "bad request " + request.path + " " + request.parameter("key").value_or("");
        for (const char* name : {"authorization", "x-token", "webhook-signature"})
            text += " " + request.header(name).value_or("");
        for (auto at = text.find('/'); at != std::string::npos; at = text.find('/', at + 2))
            text.insert(at, "\\");
        return text;
    }

    http::Response respond(const http::Request& request) {
        {
            const std::lock_guard lock(mutex_);
            requests_.push_back(request);
        }
        if (request.body == "slow") answer.wait();
        if (request.body == "flaky" && request.header("rowq-attempt") == "1")
            return {.status = 503};
        if (request.body == "busy" && request.header("rowq-attempt") == "1") return {.status = 409};
        if (request.body == "echo") return {.status = 400, .body = echo_of(request)};
        if (request.body == "later") return {.status = 429, .headers = {{"Retry-After", "3000"}}};
        if (request.body == "moved") return {.status = 307, .headers = {{"Location", "/other"}}};
        if (request.body == "wrong")
            return {.status = 422, .body = "no such user \x1b\xff" + std::string(5'000, 'x')};
        return {.body = std::string(request.body == "chatty" ? 3'000'000 : 2, 'x')};
    }

    mutable std::mutex mutex_;
    std::vector<http::Request> requests_;
    http::Server server_{{}, [this](const http::Request& request) { return respond(request); }};
};
using PostingOnce = Posting;

ROWQ_CASES(Posting, each_strategy());
ROWQ_CASES(PostingOnce, cases_where([](const Case& c) {
               return c.server == Server::sqlite && c.strategy == ClaimStrategy::lease;
           }));

TEST_P(Posting, maps_statuses_to_outcomes_and_keeps_the_key_across_attempts) {
    ASSERT_EQ(
        run(R"(printf 'fine\nflaky\nmoved\nwrong\nchatty\n' | rowq push --quiet --lines)").status,
        0);
    const auto ended = run(post("--drain --workers 2"));
    ASSERT_EQ(ended.status, 0) << ended.err;
    EXPECT_TRUE(has(ended.err, "3 done, 0 dropped, 1 retried, 2 dead")) << ended.err;
    EXPECT_TRUE(has(ended.err, "HTTP status 422") && !has(ended.err, "no such user")) << ended.err;
    EXPECT_EQ(jobs_where("failed_at IS NOT NULL"), 2);
    EXPECT_TRUE(has(errors_of("wrong"), "HTTP status 422: no such user ??xxx"))
        << errors_of("wrong");
    EXPECT_LT(errors_of("wrong").size(), 1'500U);
    EXPECT_TRUE(has(run("rowq history 5").out, "HTTP status 200: "));
    std::set<std::string> keys;
    for (const auto& request : requests()) {
        EXPECT_EQ(request.path, "/hook");
        EXPECT_TRUE(has(request.header("rowq-headers").value_or(""), "created_at"));
        keys.insert(request.header("idempotency-key").value_or(""));
    }
    EXPECT_EQ(requests().size(), 6U);
    EXPECT_EQ(keys.size(), 5U);
}

TEST_P(PostingOnce, pauses_the_key_of_a_job_that_gets_429_with_retry_after) {
    for (int i = 0; i < 5; ++i) push("--partition-key acme later");
    push("--partition-key zed fine");
    const auto worker = start(post("--max-attempts 1"));
    ASSERT_TRUE(eventually([&] { return jobs_where("partition_key = 'zed'") == 0; }));
    EXPECT_EQ(requests().size(), 2U);
    EXPECT_EQ(jobs_where("attempt = 1 AND failed_at IS NULL"), 5);
    EXPECT_TRUE(eventually([&] { return has(run("rowq stats --keys").out, "paused_by_handler"); }));
}

TEST_P(PostingOnce, sends_metadata_and_a_signature_but_no_injected_header) {
    const std::string queue = R"( --queue $'a\r\nEvil: 1' )";
    const std::string trace = "00-4bf92f3577b34da6a3ce929d0e0e4736-00f067aa0ba902b7-01";
    push(queue + "--kind paid --header type=Paid --header traceparent=" + trace + " '{\"a\": 1}'");
    folder.write("secret", std::string(webhook_secret) + "\n");
    folder.write("headers", "Authorization: Bearer token\n\nX-One: 1\n");
    const auto ended =
        run(post(queue + "--drain --secret-file secret --header @headers --header 'X-Two: 2, 3'"));
    ASSERT_EQ(ended.status, 0) << ended.err;
    const auto request = requests().at(0);
    EXPECT_EQ(request.method + " " + request.body, "POST {\"a\": 1}");
    const auto id = request.header("idempotency-key").value_or("");
    const auto timestamp = std::stoll(request.header("webhook-timestamp").value_or(""));
    for (const auto& [name, value] : http::Fields{
             {"rowq-id", "1"},
             {"rowq-attempt", "1"},
             {"rowq-kind", "paid"},
             {"rowq-queue", "a%0D%0AEvil: 1"},
             {"traceparent", trace},
             {"content-type", "application/json"},
             {"authorization", "Bearer token"},
             {"x-one", "1"},
             {"x-two", "2, 3"},
             {"webhook-id", id},
             {"webhook-signature",
              handlers::post::Signer(webhook_secret).sign(id, timestamp, request.body)}})
        EXPECT_EQ(request.header(name).value_or("(missing)"), value) << name;
    EXPECT_FALSE(request.header("evil"));
    EXPECT_TRUE(has(request.header("rowq-headers").value_or(""), R"("type":"Paid")"));
}

TEST_P(PostingOnce, keeps_a_header_that_is_named_like_the_creation_time) {
    ASSERT_EQ(run("rowq push --header created_at=mine fine").status, 0);
    ASSERT_EQ(run(post("--drain")).status, 0);
    const std::string headers(requests().at(0).header("rowq-headers").value_or(""));
    EXPECT_TRUE(has(headers, R"("created_at":"mine","rowq-column-created_at":"2)")) << headers;
}

TEST_P(PostingOnce, gives_an_equal_job_with_a_reused_id_another_key) {
    for (const std::string day : {"01", "02"}) {
        session().run(
            "INSERT INTO rowq_jobs (id, payload, created_at) VALUES (1, 'fine', '2020-01-" + day +
            " 00:00:00')");
        ASSERT_EQ(run(post("--drain")).status, 0);
    }
    EXPECT_NE(
        requests().at(0).header("idempotency-key"), requests().at(1).header("idempotency-key"));
}

TEST_P(PostingOnce, keeps_the_key_of_a_row_as_json_across_attempts) {
    push("fine");
    session().run("CREATE TABLE copy AS SELECT * FROM rowq_jobs");
    ASSERT_EQ(run(post("--drain --row-json")).status, 0);
    session().run("UPDATE copy SET attempt = 2; INSERT INTO rowq_jobs SELECT * FROM copy");
    ASSERT_EQ(run(post("--drain --row-json")).status, 0);
    EXPECT_NE(requests().at(0).body, requests().at(1).body);
    EXPECT_EQ(
        requests().at(0).header("idempotency-key"), requests().at(1).header("idempotency-key"));
}

TEST_P(PostingOnce, honours_retry_after) {
    push("later");
    const auto worker = start(post(""));
    EXPECT_TRUE(eventually([&] {
        return jobs_where("attempt = 2 AND retry_after > datetime('now', '+40 minutes')") == 1;
    }));
}

TEST_P(PostingOnce, uses_an_attempt_for_a_timeout) {
    push("slow");
    const auto timed_out = run(post("--drain --json --timeout 500ms --max-attempts 1"));
    EXPECT_TRUE(has(timed_out.out, R"("event":"timed_out")")) << timed_out.out;
    EXPECT_TRUE(has(timed_out.err, "no HTTP response")) << timed_out.err;
    EXPECT_EQ(jobs_where("failed_at IS NOT NULL"), 1);
}

TEST_P(Posting, leaves_a_backlog_alone_while_the_endpoint_refuses_connections) {
    const auto to = start_faulty_endpoint();
    ASSERT_EQ(run("seq 200 | rowq push --quiet --lines").status, 0);
    const auto worker = start(post("--max-attempts 1 --workers 2 --listen 127.0.0.1:0 2>log", to));
    ASSERT_TRUE(eventually_probes(503, "cannot claim: the HTTP endpoint is unreachable"));
    EXPECT_EQ(jobs_where("failed_at IS NULL"), 200);
    EXPECT_TRUE(lines("requests").empty());
    open_faulty_endpoint();
    ASSERT_TRUE(eventually([&] { return jobs_where("1 = 1") == 0; }));
    EXPECT_TRUE(eventually_probes(200));
    EXPECT_EQ(lines("requests").size(), 200U);
    EXPECT_LT(session().number("SELECT count(*) FROM rowq_history"), 250);
    EXPECT_LT(lines("log").size(), 50U);
}

TEST_P(PostingOnce, is_ready_again_after_an_outage_without_any_job) {
    const auto to = start_faulty_endpoint();
    push("fine");
    const auto worker = start(post("--listen 127.0.0.1:0 2>log", to));
    ASSERT_TRUE(eventually_probes(503, "unreachable"));
    ASSERT_EQ(run("rowq delete 1").status, 0);
    open_faulty_endpoint();
    EXPECT_TRUE(eventually_probes(200));
    EXPECT_TRUE(lines("requests").empty());
}

TEST_P(PostingOnce, runs_other_kinds_while_one_endpoint_is_unreachable) {
    folder.write(
        "rowq.toml", "[[subscription]]\nmax_attempts = 1\npost = '" + start_faulty_endpoint() +
                         "'\n[[subscription.kind]]\nname = 'healthy'\npost = '" + url() + "'\n");
    ASSERT_EQ(run("seq 20 | rowq push --quiet --lines").status, 0);
    const auto worker =
        start("exec env no_proxy='*' rowq work --config rowq.toml --listen 127.0.0.1:0 2>log");
    ASSERT_TRUE(eventually_probes(503, "unreachable"));
    push("--kind healthy fine");
    ASSERT_TRUE(eventually([&] { return jobs_where("kind = 'healthy'") == 0; }));
    EXPECT_EQ(jobs_where("failed_at IS NULL"), 20);
    EXPECT_EQ(jobs_where("errors IS NOT NULL"), 1);
    open_faulty_endpoint();
    EXPECT_TRUE(eventually([&] { return jobs_where("1 = 1") == 0; }));
    EXPECT_TRUE(eventually_probes(200));
}

TEST_P(PostingOnce, uses_no_attempt_and_reveals_no_credential_if_it_cannot_connect) {
    // A socket that accepts nothing never answers a TLS handshake.
    folder.write("mute.py", R"(
import signal, socket
server = socket.create_server(("127.0.0.1", 0))
print(server.getsockname()[1], flush=True)
signal.pause()
)");
    const auto mute = start("exec python3 mute.py >port");
    ASSERT_TRUE(eventually_says("port", 1));
    push("fine");
    const auto once = [&](const std::string& proxy, const std::string& to) {
        const auto ended =
            run("env -u no_proxy -u NO_PROXY " + proxy +
                " rowq work --id 1 --max-attempts 1 --timeout 500ms --post '" + to + "'");
        EXPECT_EQ(ended.status, 8) << to << ended.err;
        EXPECT_TRUE(has(ended.err, "unreachable")) << to << ended.err;
        EXPECT_FALSE(has(ended.err + errors_of("fine"), "hunter2"));
    };
    once("no_proxy='*'", "http://ada:hunter2@127.0.0.1:1/?token=hunter2");
    once("no_proxy='*'", "http://endpoint.invalid");
    once("no_proxy='*'", "https://127.0.0.1:" + lines("port").at(0));
    once("http_proxy=http://ada:hunter2@127.0.0.1:1", url());
    once("https_proxy=" + url(), "https://endpoint.invalid"); // which opens no tunnel
    EXPECT_EQ(jobs_where("attempt = 1 AND failed_at IS NULL"), 1);
}

TEST_P(PostingOnce, frees_the_slot_of_a_request_that_outlasts_its_timeout) {
    ASSERT_EQ(run("rowq limit --queue default --concurrency 1").status, 0);
    push("slow");
    push("slow");
    ASSERT_EQ(run(post("--drain --workers 2 --timeout 500ms --max-attempts 1")).status, 0);
    EXPECT_TRUE(eventually([&] { return requests().size() == 2; })); // and neither has returned
}

TEST_P(PostingOnce, lets_a_request_use_the_grace_period_and_then_releases_its_job) {
    push("slow");
    const auto impatient = start(post("--grace 0s --timeout 1h"));
    ASSERT_TRUE(eventually([&] { return requests().size() == 1; }));
    impatient->signal(SIGTERM);
    EXPECT_EQ(impatient->wait().status, 0);
    ASSERT_EQ(jobs_where("attempt = 1 AND errors IS NULL"), 1);

    const auto patient = start(post("-v --grace 1h --timeout 1h 2>log"));
    ASSERT_TRUE(eventually([&] { return requests().size() == 2; }));
    patient->signal(SIGTERM);
    ASSERT_TRUE(eventually_logs("stopping"));
    answer.open();
    EXPECT_EQ(patient->wait().status, 0);
    EXPECT_EQ(jobs_where("1 = 1"), 0);
}

TEST_P(PostingOnce, aborts_the_request_of_a_cancelled_job) {
    push("slow");
    const auto worker = start(post("--timeout 1h"));
    ASSERT_TRUE(eventually([&] { return requests().size() == 1; }));
    static_cast<void>(run("rowq cancel 1 --timeout 0s"));
    EXPECT_TRUE(eventually([&] { return jobs_where("failed_at IS NOT NULL") == 1; }));
}

TEST_P(PostingOnce, verifies_certificates_and_keeps_the_connection_alive) {
    folder.write("server.py", R"(
import http.server, ssl
class Handler(http.server.BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"
    def do_POST(self):
        self.rfile.read(int(self.headers["Content-Length"]))
        with open("clients", "a") as clients: print(self.client_address[1], file=clients)
        self.send_response(204)
        self.end_headers()
server = http.server.HTTPServer(("127.0.0.1", 0), Handler)
tls = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
tls.load_cert_chain("cert.pem", "key.pem")
server.socket = tls.wrap_socket(server.socket, server_side=True)
print(server.server_port, flush=True)
server.serve_forever()
)");
    create_certificate();
    const auto server = start("exec python3 server.py >port");
    ASSERT_TRUE(eventually_says("port", 1));
    const auto deliver = [&](const std::string& host, const std::string& options) {
        return run(
            post("--max-attempts 1 " + options, "https://" + host + ":" + lines("port").at(0)));
    };
    push("untrusted");
    EXPECT_EQ(deliver("127.0.0.1", "--id 1").status, 8);
    push("misnamed");
    EXPECT_EQ(deliver("localhost", "--id 2 --ca-file cert.pem").status, 8);
    for (const char* payload : {"untrusted", "misnamed"})
        EXPECT_TRUE(has(errors_of(payload), "certificate")) << errors_of(payload);
    EXPECT_TRUE(lines("clients").empty());

    push("third");
    const auto trusted = deliver("127.0.0.1", "--drain --ca-file cert.pem");
    ASSERT_EQ(lines("clients").size(), 3U) << trusted.err;
    EXPECT_EQ(lines("clients").front(), lines("clients").back());
}

TEST_P(PostingOnce, refuses_what_cannot_work) {
    push("fine");
    const auto refused = [&](const std::string& command_line, std::string_view text) {
        const auto ended = run(command_line + " --drain");
        EXPECT_NE(ended.status, 0) << command_line;
        EXPECT_TRUE(has(ended.err, text) && !has(ended.err, "hunter2"))
            << command_line << ended.err;
    };
    refused(post("", "ftp://ada:hunter2@host"), "http:// or https://");
    refused(post("", "http://ada:hunter2/@host"), "malformed");
    refused(post("--exec true"), "excludes");
    refused(post("--batch 2"), "excludes");
    refused(post("--header 'Authorization hunter2'"), "header 1 is malformed");
    refused(post("--ca-file missing", "https://localhost"), "CA file missing");
    refused(post("--ca-file ca.pem"), "needs TLS");
    folder.write("env.toml", "[[subscription]]\npost = 'http://host'\nsecret_env = 'hunter2'\n");
    refused("rowq work --config env.toml", "is not set");
    refused("rowq work --workers 2", "--workers requires --exec or --post");
    folder.write("flat.toml", "[[table]]\nname = 'rowq_jobs'\nid = 'id'\npayload = 'payload'\n");
    refused(post("--config flat.toml"), "no failed_at column or dead status");
    folder.write("both.toml", "[[subscription]]\nexec = 'true'\npost = 'http://host'\n");
    refused("rowq work --config both.toml", "both.toml:1:1: post cannot be combined with exec");
    EXPECT_TRUE(requests().empty());
}

TEST_P(PostingOnce, retries_a_conflict_or_the_chosen_statuses) {
    push("busy");
    EXPECT_TRUE(has(run(post("--drain")).err, "1 done, 0 dropped, 1 retried, 0 dead"));
    push("busy");
    push("wrong");
    const auto retrying = [&](const std::string& statuses) {
        folder.write(
            "rowq.toml", "[[subscription]]\nmax_attempts = 2\nretry_statuses = '" + statuses +
                             "'\n[[subscription.kind]]\nname = ''\npost = '" + url() + "'\n");
        return run("no_proxy='*' rowq work --drain --config rowq.toml").err;
    };
    EXPECT_TRUE(has(retrying("422,5xx"), "0 done, 0 dropped, 1 retried, 2 dead"));
    push("flaky");
    EXPECT_TRUE(has(retrying("429"), "0 retried, 1 dead"));
    EXPECT_TRUE(has(retrying("200"), "rowq.toml:4:1: retry_statuses must list"));
}

TEST_P(PostingOnce, retries_a_response_that_was_cut_off) {
    const auto to = start_faulty_endpoint();
    open_faulty_endpoint();
    for (const std::string fault :
         {"short", "long", "--result long", "chunked", "headers", "interim", "rejected", "silent",
          "reset", "stalled"}) {
        push(fault);
        const std::string timeout = fault == "stalled" ? "2s" : "1m";
        const auto ended = run(post("--drain --backoff 1ms..1ms --timeout " + timeout, to));
        EXPECT_TRUE(has(ended.err, "1 done, 0 dropped, 1 retried, 0 dead")) << fault << ended.err;
    }
}

TEST_P(PostingOnce, retries_an_http2_response_whose_stream_is_reset) {
    folder.write("server.py", R"(
import socket, ssl
def frame(kind, flags, stream, data=b""):
    return len(data).to_bytes(3, "big") + bytes([kind, flags]) + stream.to_bytes(4, "big") + data
DATA, HEADERS, RESET, SETTINGS, PING, STATUS_200, INTERNAL_ERROR = 0, 1, 3, 4, 6, b"\x88", b"\0\0\0\2"
tls = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
tls.load_cert_chain("cert.pem", "key.pem")
tls.set_alpn_protocols(["h2"])
server = socket.create_server(("127.0.0.1", 0))
print(server.getsockname()[1], flush=True)
client = tls.wrap_socket(server.accept()[0], server_side=True)
client.sendall(frame(SETTINGS, 0, 0))
received = b""
while b"the payload" not in received: received += client.recv(4096)
client.sendall(frame(HEADERS, 4, 1, STATUS_200) + frame(DATA, 0, 1, b"ok") + frame(PING, 0, 0, b"got 200?"))
while b"got 200?" not in received: received += client.recv(4096)
client.sendall(frame(RESET, 0, 1, INTERNAL_ERROR))
while client.recv(4096): pass
)");
    create_certificate();
    const auto server = start("exec python3 server.py >port");
    ASSERT_TRUE(eventually_says("port", 1));
    push("'the payload'");
    const auto ended =
        run(post("--id 1 --ca-file cert.pem", "https://127.0.0.1:" + lines("port").at(0)));
    EXPECT_EQ(ended.status, 75) << ended.err;
}

TEST_P(PostingOnce, completes_a_job_only_with_the_chosen_statuses) {
    push("fine");
    const auto failed = run(post("--drain --max-attempts 2 --success-statuses 201,204"));
    EXPECT_TRUE(has(failed.err, "0 done, 0 dropped, 1 retried, 1 dead")) << failed.err;
    EXPECT_TRUE(has(failed.err, "HTTP status 200")) << failed.err;
    const auto accepting = [&](const std::string& statuses) {
        push("fine");
        folder.write(
            "rowq.toml", "[[subscription]]\nmax_attempts = 1\nsuccess_statuses = '" + statuses +
                             "'\n[[subscription.kind]]\nname = ''\npost = '" + url() + "'\n");
        return run("no_proxy='*' rowq work --drain --config rowq.toml").err;
    };
    EXPECT_TRUE(has(accepting("200, 204"), "1 done"));
    EXPECT_TRUE(has(accepting("204"), "0 done, 0 dropped, 0 retried, 1 dead"));
    for (const std::string invalid : {"", "404", "ok"}) {
        EXPECT_TRUE(has(accepting(invalid), "rowq.toml:4:1: success_statuses")) << invalid;
        const auto refused = run(post("--drain --success-statuses '" + invalid + "'"));
        EXPECT_EQ(refused.status, 2);
        EXPECT_TRUE(has(refused.err, invalid.empty() ? "is empty" : "from 200 to 299"))
            << refused.err;
    }
}

TEST_P(PostingOnce, stores_no_credential_that_the_endpoint_echoes) {
    push("echo");
    folder.write("secret", webhook_secret);
    const auto ended = run(post(
        "--drain --secret-file secret --header 'X-Token: Bearer first/second'",
        "http://ada:hunter2@" + url().substr(7) + "/T0KENinTHEpath?key=in%20query"));
    const auto stored = errors_of("echo");
    EXPECT_TRUE(has(stored, "HTTP status 400: bad request")) << stored;
    const auto signature = requests().at(0).header("webhook-signature").value();
    for (const std::string& secret : std::vector<std::string>{
             "first", "second", "YWRhOmh1", "T0KEN", "query", signature.substr(3, 12),
             signature.substr(30, 12)})
        EXPECT_FALSE(has(stored + ended.err, secret)) << secret << " in " << stored;
}

}} // namespace rowq::test
