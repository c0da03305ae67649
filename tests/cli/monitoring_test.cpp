// The metrics, probes, logs and trace contexts of `rowq work` and `rowq push`.
#include "cli/program_fixture.hpp"
#include "support/relay_to.hpp"

#include <nlohmann/json.hpp>

#include <csignal>
#include <fstream>
#include <string>
#include <vector>

namespace rowq::test { namespace {

class Monitoring : public CliTest {
protected:
    // Waits for the worker to log its address to the file `log`.
    [[nodiscard]] bool find_port() {
        if (!eventually_logs("listening on http://127.0.0.1:")) return false;
        const auto line = lines("log").front();
        port = line.substr(line.rfind(':') + 1);
        return true;
    }
    // Returns the whole response.
    [[nodiscard]] std::string fetch(
        const std::string& path, const std::string& method = "GET") const {
        return run("exec 3<>/dev/tcp/127.0.0.1/" + port + " && printf '" + method + " " + path +
                   R"( HTTP/1.1\r\nHost: x\r\nConnection: close\r\n\r\n' >&3 && cat <&3)")
            .out;
    }
    [[nodiscard]] bool responds(const std::string& path, const std::string& words) const {
        return eventually(
            soon, [&] { return fetch(path).find(words) != std::string::npos; },
            std::chrono::milliseconds(50));
    }

    std::string port;
    const std::string listen = " --listen 127.0.0.1:0 ";
    const std::string parent = "00-0af7651916cd43dd8448eb211c80319c-b7ad6b7169203331-01";
    const std::string other_parent = "00-11111111111111111111111111111111-2222222222222222-00";
};

ROWQ_CASES(Monitoring, cases_where([](const Case& c) {
               return c.server == Server::sqlite && c.strategy == ClaimStrategy::lease;
           }));

TEST_P(Monitoring, serves_metrics_and_probes_until_the_last_command_ends) {
    static_cast<void>(run("rowq push x && rowq push --queue other x"));
    const auto worker = start(
        "exec " +
        work(
            listen +
            "--exec 'ls -l /proc/$$/fd >files; until [ -e go ]; do sleep 0.01; done' 2>log"));
    ASSERT_TRUE(find_port());
    EXPECT_TRUE(responds("/readyz", "HTTP/1.1 200"));
    EXPECT_TRUE(
        responds("/metrics", "rowq_jobs_in_flight{table=\"rowq_jobs\",queue=\"default\"} 1"));
    EXPECT_TRUE(responds(
        "/metrics", "rowq_queue_jobs{table=\"rowq_jobs\",queue=\"other\",state=\"due\"} 1"));
    EXPECT_TRUE(responds("/metrics", "text/plain; version=0.0.4"));
    EXPECT_TRUE(fetch("/").starts_with("HTTP/1.1 404"));
    EXPECT_TRUE(fetch("/metrics", "DELETE").starts_with("HTTP/1.1 405"));

    worker->signal(SIGTERM);
    EXPECT_TRUE(responds("/readyz", "HTTP/1.1 503"));
    EXPECT_TRUE(responds("/healthz", R"({"state":"stopping","live":true,"ready":false)"));
    EXPECT_TRUE(fetch("/healthz").starts_with("HTTP/1.1 200"));
    std::ofstream(folder / "go") << "go";
    EXPECT_EQ(worker->wait().status, 0);
    ASSERT_FALSE(lines("files").empty());
    for (const auto& file : lines("files")) {
        const bool is_server = file.find("socket:") != std::string::npos;
        EXPECT_FALSE(is_server) << file;
    }
}

TEST_P(Monitoring, counts_each_job_whose_command_times_out) {
    folder.write("rowq.toml", R"(
[[subscription]]
queue = 'single'
exec = 'sleep 60'
timeout = '10ms'
max_attempts = 1
[[subscription]]
queue = 'batch'
exec = 'sleep 60'
batch = 2
timeout = '10ms'
max_attempts = 1
[[subscription]]
queue = 'kind'
max_attempts = 1
[[subscription.kind]]
name = 'slow'
exec = 'sleep 60'
timeout = '10ms'
)");
    ASSERT_EQ(
        run("for q in single batch kind; do seq 2 | rowq push --lines --queue $q --kind slow; done")
            .status,
        0);
    const auto worker = start("exec rowq work --config rowq.toml" + listen + "2>log");
    ASSERT_TRUE(find_port()) << run("cat log").out;
    ASSERT_TRUE(eventually(
        [&] { return session().number("SELECT count(failed_at) FROM rowq_jobs") == 6; }));
    folder.write("metrics", fetch("/metrics"));
    EXPECT_EQ(run("grep -c '^rowq_jobs_timed_out_total.* 2$' metrics").out, "3\n");
}

TEST_P(Monitoring, a_port_in_use_stops_the_worker_before_any_claim) {
    std::ofstream(folder / "rowq.toml")
        << "backlog_refresh = 'off'\n[[subscription]]\nqueue = 'idle'\nexec = 'true'\n";
    const auto first = start("exec rowq work --quiet --config rowq.toml" + listen + "2>log");
    ASSERT_TRUE(find_port());
    EXPECT_TRUE(responds("/metrics", "rowq_workers{table=\"rowq_jobs\",queue=\"idle\"} 1"));
    EXPECT_EQ(fetch("/metrics").find("rowq_backlog_up"), std::string::npos);

    const auto second =
        run("rowq push x && " + work("--drain --exec true --listen 127.0.0.1:" + port));
    EXPECT_EQ(second.status, 1);
    EXPECT_NE(second.err.find(port), std::string::npos) << second.err;
    EXPECT_EQ(session().number("SELECT count(*) FROM rowq_jobs WHERE locked_until IS NULL"), 1);
    EXPECT_EQ(run(work("--exec true --listen nonsense")).status, 2);
}

TEST_P(Monitoring, logs_have_timestamps_or_are_json) {
    const std::string fail_once = "--drain --max-attempts 1 --exec 'exit 3'";
    const auto text =
        run("rowq push --quiet x && " + work(fail_once) +
            " 2>log && grep -cE "
            "'^[0-9-]{10}T[0-9:]{8}\\.[0-9]{3}Z rowq: (default: job 1 failed|0 done)' log");
    EXPECT_EQ(text.out, "2\n");

    ASSERT_EQ(
        run("rowq push --quiet x && " + work(fail_once) +
            " -v --json --log-format json >events 2>log")
            .status,
        0);
    int failures = 0;
    for (const auto& line : lines("log")) {
        const auto object = nlohmann::json::parse(line);
        EXPECT_TRUE(object.contains("time") && object.contains("message")) << line;
        if (object.value("event", "") == "failed" && object.at("level") == "warning") ++failures;
    }
    EXPECT_EQ(failures, 1);
    const auto settled = nlohmann::json::parse(lines("events").back());
    EXPECT_EQ(settled.at("event"), "settled");
    EXPECT_GE(settled.at("wait_seconds").get<double>(), 0);
    EXPECT_GT(settled.at("run_seconds").get<double>(), 0);

    const auto fatal = run(work("--table missing --log-format json --exec true"));
    EXPECT_EQ(fatal.status, 1);
    EXPECT_EQ(nlohmann::json::parse(fatal.err).at("level"), "error");
}

TEST_P(Monitoring, a_command_continues_the_trace_of_its_job_only) {
    const auto ended =
        run("export TRACEPARENT=" + parent +
            " TRACESTATE=a=1 && rowq push chain"
            " && TRACEPARENT=" +
            other_parent +
            " TRACESTATE=b=2 rowq push x"
            " && rowq push x --header traceparent=" +
            other_parent + " && TRACEPARENT= rowq push x && TRACEPARENT=bad rowq push x && " +
            work(R"~(--drain --exec 'echo "${TRACEPARENT-none} ${TRACESTATE-none}" >>seen;)~"
                 R"~( [ "$(cat)" != chain ] || rowq push x')~"));
    ASSERT_EQ(ended.status, 0) << ended.err;
    EXPECT_EQ(
        lines("seen"), (std::vector<std::string>{
                           parent + " a=1", other_parent + " b=2", other_parent + " none",
                           "none none", "none none", parent + " a=1"}));
}

TEST_P(Monitoring, a_batch_gets_a_trace_only_if_all_jobs_share_it) {
    const auto batch =
        work("--drain --batch 2 --batch-wait 1m --exec 'echo ${TRACEPARENT-none} >>seen'");
    const auto ended =
        run("export TRACEPARENT=" + parent + " && seq 2 | rowq push --lines && " + batch +
            " && rowq push x && TRACEPARENT=" + other_parent + " rowq push x && " + batch);
    ASSERT_EQ(ended.status, 0) << ended.err;
    EXPECT_EQ(lines("seen"), (std::vector<std::string>{parent, "none"}));
}

using MonitoringOutages = Monitoring;

ROWQ_CASES(MonitoringOutages, cases_where([](const Case& c) {
               return c.server != Server::sqlite && c.strategy == ClaimStrategy::lease;
           }));

TEST_P(MonitoringOutages, probes_answer_while_the_database_hangs_or_is_down) {
    const auto database = make_database(GetParam().server);
    std::optional<RelayTo> relay(std::in_place, *database);
    const auto db = " --db '" + relay->url() + "'";
    ASSERT_EQ(run("rowq init" + db).status, 0);
    relay->hold_answers();
    folder.write("rowq.toml", "backlog_refresh = '0s'");
    const auto worker = start("exec " + work(db + listen + "--config rowq.toml --exec true 2>log"));
    ASSERT_TRUE(find_port());
    EXPECT_TRUE(responds("/healthz", R"({"state":"starting","live":true)"));
    EXPECT_TRUE(fetch("/readyz").starts_with("HTTP/1.1 503"));
    EXPECT_TRUE(responds("/metrics", "\nrowq_ready 0"));
    relay->hold_answers(false);
    EXPECT_TRUE(responds("/readyz", "HTTP/1.1 200"));
    EXPECT_TRUE(responds("/metrics", "rowq_backlog_up{table=\"rowq_jobs\"} 1"));

    relay.reset();
    EXPECT_TRUE(responds("/readyz", "HTTP/1.1 503"));
    EXPECT_TRUE(responds("/metrics", "rowq_backlog_up{table=\"rowq_jobs\"} 0"));
    EXPECT_TRUE(fetch("/healthz").starts_with("HTTP/1.1 200"));
    worker->signal(SIGTERM);
    EXPECT_EQ(worker->wait().status, 0);
}

}} // namespace rowq::test
