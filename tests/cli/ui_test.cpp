// Tests `rowq ui` over HTTP: its API against the OpenAPI document, and who may use it.
#include "cli/http_client.hpp"
#include "cli/program_fixture.hpp"

#include <nlohmann/json.hpp>

#include <future>
#include <set>

namespace rowq::test { namespace {

class Ui : public CliTest {
protected:
    using Json = nlohmann::json;

    void shell(const std::string& command) const {
        const auto ended = run(command);
        ASSERT_EQ(ended.status, 0) << command << ": " << ended.err;
    }

    void serve(const std::string& options = "", const std::string& variables = "") {
        folder.write("url", "");
        ui = start(
            "ROWQ_UI_TOKEN=" + token + " " + variables +
            " exec rowq ui --listen 127.0.0.1:0 --json " + options + " >url");
        ASSERT_TRUE(eventually_says("url", 1));
        port = port_of("url");
    }

    [[nodiscard]] std::uint16_t port_of(const std::string& key) const {
        const auto url = Json::parse(lines("url").at(0)).at(key).get<std::string>();
        return static_cast<std::uint16_t>(std::stoi(url.substr(url.rfind(':') + 1)));
    }

    // Asks the address of --metrics-listen, by a host name that the dashboard does not know.
    [[nodiscard]] HttpReply scrape(const std::string& request) const {
        return http_round_trip(
            port_of("metrics_url"), request + " HTTP/1.1\r\nHost: rowq.internal\r\n\r\n");
    }

    // Writes rowq.toml, which names these tables and starts with `head`.
    void configure(const std::vector<std::string>& tables, std::string head = "") {
        for (const auto& table : tables)
            head += "\n[[route]]\nname = '" + table + "'\ntable = '" + table + "'\n";
        folder.write("rowq.toml", head);
    }

    // `request` is like "GET /jobs". Each of `headers` ends with CRLF.
    [[nodiscard]] HttpReply send(
        const std::string& request, const std::string& headers = "", const std::string& body = "",
        const std::string& host = "localhost:1") const {
        const bool adds_token = !token.empty() && headers.find("Authorization") == headers.npos;
        return http_round_trip(
            port, request + " HTTP/1.1\r\nHost: " + host + "\r\n" + headers +
                      (adds_token ? "Authorization: Bearer " + token + "\r\n" : "") +
                      "Content-Length: " + std::to_string(body.size()) + "\r\n\r\n" + body);
    }

    // These expect the status, and a response that matches the OpenAPI document.
    Json get(const std::string& target, int status = 200) {
        return checked(target, send("GET /api" + target, "Cache-Control: no-cache\r\n"), status);
    }
    Json post(const std::string& path, const std::string& body, int status = 200) {
        return checked(path, send("POST /api" + path, json_type, body), status);
    }

    const std::string json_type = "Content-Type: application/json\r\n";
    std::string token = "0123456789abcdef"; // that requests send
    std::unique_ptr<Program> ui;
    std::uint16_t port = 0;
    Json document;
    std::set<std::string> succeeded; // paths

private:
    Json checked(const std::string& target, const HttpReply& reply, int status) {
        EXPECT_EQ(reply.status, status) << target << ": " << reply.body;
        if (document.is_null()) document = Json::parse(send("GET /api/openapi.json").body);
        const auto path = target.substr(0, target.find('?'));
        if (reply.status == 200) succeeded.insert(path);
        const auto& responses = document.at("paths").at(path).front().at("responses");
        const auto& response = resolved(responses.at(reply.status == 200 ? "200" : "default"));
        auto body = Json::parse(reply.body);
        expect_match(
            body, response.at("content").at(reply.header("Content-Type")).at("schema"), path);
        return body;
    }

    [[nodiscard]] const Json& resolved(const Json& node) const {
        if (!node.contains("$ref")) return node;
        return document.at(Json::json_pointer(node.at("$ref").get<std::string>().substr(1)));
    }

    // Stricter than JSON Schema: every field must be documented.
    void expect_match(const Json& value, const Json& reference, const std::string& where) const {
        const auto& schema = resolved(reference);
        const auto allows = [](const Json& choices, const Json& one) {
            return std::find(choices.begin(), choices.end(), one) != choices.end();
        };
        EXPECT_TRUE(
            allows(schema.at("type"), value.type_name()) ||
            (value.is_number_integer() && schema.at("type") == "integer"))
            << where;
        EXPECT_TRUE(!schema.contains("enum") || allows(schema.at("enum"), value)) << where;
        for (const auto& name : schema.value("required", Json::array()))
            EXPECT_TRUE(value.contains(name.get<std::string>())) << where << " lacks " << name;
        if (value.is_array()) {
            for (const auto& item : value) expect_match(item, schema.at("items"), where + "[]");
        }
        if (!value.is_object()) return;
        for (auto field = value.begin(); field != value.end(); ++field) {
            const auto& rules = schema.contains("properties")
                                    ? schema.at("properties").at(field.key())
                                    : schema.at("additionalProperties");
            expect_match(field.value(), rules, where + "." + field.key());
        }
    }
};
ROWQ_CASES(Ui, cases_of(ClaimStrategy::lease));

// For what does not depend on the database.
using UiAccess = Ui;
ROWQ_CASES(UiAccess, cases_where([](const Case& c) {
               return c.server == Server::sqlite && c.strategy == ClaimStrategy::lease;
           }));

TEST_P(Ui, every_operation_works_as_documented) {
    shell("printf 'a\\nb\\nc\\n' | rowq push --lines --queue 'a/b &'");
    shell(work("--queue 'a/b &' --drain --max-attempts 1 --exec 'echo full >&2; exit 1'"));
    shell("printf 'd\\ne\\nf\\n' | rowq push --lines --delay 1h; rowq push --queue slow g");
    const auto worker = start("exec " + work("--queue slow --grace 0s --exec 'sleep 600'"));
    serve();

    EXPECT_EQ(get("/info").at("read_only"), false);
    EXPECT_EQ(get("/tables").at("tables"), Json::array({"rowq_jobs"}));
    EXPECT_EQ(get("/queues").at("queues").size(), 3U);
    EXPECT_EQ(get("/activity?minutes=5").at("minutes").size(), 5U);
    EXPECT_FALSE(get("/doctor").at("checks").empty());
    EXPECT_TRUE(eventually(
        [&] { return get("/workers").dump().find(R"("id":"7")") != std::string::npos; }));
    const std::string dead = "/jobs?state=dead&queue=a%2Fb+%26&limit=2";
    const auto cursor = get(dead).at("next_cursor").get<std::string>();
    EXPECT_EQ(get(dead + "&cursor=" + cursor).at("jobs").size(), 1U);
    EXPECT_EQ(get("/job?id=1").at("errors").at(0).at("message"), "exit status 1: full");
    EXPECT_EQ(get("/job?id=a%2F..", 404).at("code"), "not_found");
    EXPECT_FALSE(get("/job/explanation?id=4").at("reasons").empty());
    EXPECT_EQ(get("/errors").at("error_groups").at(0).at("dead"), 3);
    const auto runs = get("/run-stats").at("run_stats").at(0);
    EXPECT_EQ(runs.at("runs"), 3);
    EXPECT_EQ(runs.at("failed"), 3);
    EXPECT_GT(runs.at("mean_run_seconds"), 0);
    EXPECT_TRUE(get("/run-stats?interval_seconds=60").at("run_stats").at(0).contains("period"));
    EXPECT_EQ(get("/history?search=full&outcome=failures&limit=2").at("runs").size(), 2U);
    EXPECT_EQ(get("/history?until=2020-01-01T00:00:00Z").at("runs").size(), 0U);
    EXPECT_EQ(get("/history/settings").at("settings").at(0).at("enabled"), true);
    EXPECT_EQ(get("/job/runs?id=1").at("runs").at(0).at("log"), "full\n");
    EXPECT_EQ(get("/job/runs?id=1").at("failures").size(), 0U);

    EXPECT_EQ(post("/pause", R"({"queue": "a/b &"})").at("changed"), true);
    EXPECT_EQ(post("/resume", "{}").at("changed"), true);
    EXPECT_EQ(post("/pause", R"({"partition_key": "k", "for": "1h"})").at("changed"), true);
    EXPECT_EQ(get("/keys").at("held").at(0).at("hold"), "paused");
    EXPECT_EQ(post("/resume", R"({"partition_key": "k"})").at("changed"), true);
    EXPECT_EQ(
        post("/limit/set", R"({"queue": "x", "rate": "fast"})", 400).at("code"), "invalid_request");
    EXPECT_EQ(
        post("/limit/set", R"({"queue": "x", "concurrency": 2, "rate": "60/1m", "burst": 5})")
            .at("rate"),
        "60/m");
    EXPECT_EQ(get("/limits").at("limits").at(0).at("slots_in_use"), 0);
    EXPECT_EQ(post("/limit/delete", R"({"queue": "x"})").at("changed"), true);
    const std::string filter = R"({"filter": {"error": "exit status 1: full"}, )";
    EXPECT_EQ(post("/jobs/redrive", filter + R"("dry_run": true})").at("count"), 3);
    EXPECT_EQ(post("/jobs/redrive", filter + R"("limit": 2, "to": "again"})").at("count"), 2);
    EXPECT_EQ(post("/jobs/redrive", R"({"from": "again", "to": "back"})").at("count"), 2);
    EXPECT_EQ(post("/jobs/cancel", R"({"filter": {"queue": "back"}})").at("count"), 2);
    EXPECT_EQ(post("/jobs/delete", R"({"filter": {"state": "dead"}})").at("count"), 1);
    EXPECT_EQ(
        post("/jobs/delete", R"({"filter": {"state": "cancelled", "kind": ""}})").at("count"), 2);
    EXPECT_EQ(post("/jobs/retry", R"({"filter": {"ids": ["4"]}})").at("count"), 1);
    EXPECT_EQ(post("/job/cancel", R"({"id": "5"})").at("result"), "cancelled");
    EXPECT_EQ(post("/job/delete", R"({"id": "6"})").at("result"), "deleted");
    EXPECT_EQ(session().number("SELECT count(*) FROM rowq_jobs"), 3);

    shell("rowq schedule add s --cron @yearly --header a=b --priority 1 --missed all p");
    EXPECT_TRUE(post("/schedule/run", R"({"name": "s"})").contains("id"));
    EXPECT_EQ(post("/schedule/pause", R"({"name": "s"})").at("changed"), true);
    EXPECT_EQ(post("/schedule/resume", R"({"name": "s"})").at("changed"), true);
    EXPECT_EQ(get("/schedules").at("schedules").at(0).at("cron"), "@yearly");

    shell("rowq push --queue flow --job-group g m >id && rowq push --after-job-group g c");
    shell(work("--queue flow --drain --exec 'rowq step s -- echo 42'"));
    const auto workflow = get("/job/workflow?id=" + lines("id").at(0));
    EXPECT_EQ(workflow.at("result").at("value"), "42\n");
    EXPECT_EQ(workflow.at("steps").size(), 1U);
    EXPECT_EQ(Json::parse(run("rowq show --json $(cat id)").out).at("state"), "done");
    EXPECT_EQ(
        get("/job-groups").at("job_groups").at(0),
        Json::parse(run("rowq job-group ls --json").out));
    const auto callback = get("/job-group?name=g").at("graph").at("nodes").at(2).value("name", "");
    EXPECT_EQ(get("/job?id=" + callback).at("state"), "waiting");
    EXPECT_EQ(get("/job/workflow?id=" + callback).at("waits").size(), 1U);
    EXPECT_EQ(run("rowq job-group results g").out, "42\n");
    EXPECT_EQ(run("rowq job-group wait g --timeout 0s").status, 75);
    EXPECT_EQ(post("/job-group/cancel", R"({"name": "x"})", 404).at("code"), "not_found");
    EXPECT_EQ(post("/job-group/cancel", R"({"name": "g"})").at("cancelled"), 0);
    EXPECT_EQ(run("rowq job-group wait g").status, 65);
    shell("rowq job-group open empty && rowq job-group close empty && rowq job-group wait empty");

    shell("rowq push --queue flow --job-group h m >id");
    shell(work(
        "--queue flow --drain --exec 'rowq step --max-attempts 1 a false; rowq step --key 2 a true; exit 65'"));
    const auto job = R"({"id": ")" + lines("id").at(0) + '"';
    EXPECT_EQ(get("/job/workflow?id=" + lines("id").at(0)).at("steps").at(0).at("permanent"), true);
    EXPECT_EQ(post("/job-group/remove", job + R"(, "name": "h"})").at("count"), 1);
    EXPECT_EQ(post("/job/redrive-from-step", job + R"(, "step": "a[2]"})").at("count"), 1);
    EXPECT_EQ(post("/job/cancel-with-children", job + "}").at("cancelled"), 1);
    EXPECT_EQ(get("/job/runs?id=3").at("state"), "deleted");
    EXPECT_EQ(post("/job/push-again", R"({"id": "3"})", 400).at("code"), "invalid_request");
    EXPECT_EQ(post("/job/push-again", R"({"id": "5"})").at("outcome"), "inserted");
    EXPECT_EQ(succeeded.size(), document.at("paths").size());

    ui->signal(SIGTERM);
    const auto ended = ui->wait();
    EXPECT_EQ(ended.status, 0);
    EXPECT_NE(ended.err.find(R"(deleteJob {"id":"6"}: {"result":"deleted"})"), std::string::npos);
}

TEST_P(Ui, has_no_run_statistics_until_a_migration_restores_the_history) {
    session().run("DROP TABLE rowq_history");
    const auto run_one = "rowq push --kind k x && " + work("--drain --exec true");
    serve();
    EXPECT_EQ(get("/run-stats", 409).at("code"), "schema");
    shell("rowq migrate && " + run_one + " && " + run_one);
    const auto runs = get("/run-stats").at("run_stats").at(0);
    EXPECT_EQ(
        Json::array({runs.at("kind"), runs.at("runs"), runs.at("failed")}).dump(), R"(["k",2,0])");
}

TEST_P(UiAccess, no_route_reveals_a_redacted_value) {
    const std::vector<std::string> payloads{
        R"({"plan":"pro","user":[{"API-Key":{"a":"hunter2"}}],"copy":"is hunter2"})",
        R"({"api_key":"hunter2","pad":")" + std::string(300, '.') + "\"}",
        R"({"api_key":"hunter2","pad":")" + std::string(70'000, '.') + "\"}",
        R"({"\u0061pi_key":"hunter2","by":{"hunter2":1}})",
        R"({"body":"{\"\\u0061pi_key\":\"hunter2\"}"})",
        R"({"url":"/a?apiKey=hunter2"})",
        R"({"a":[{"name":"api_key","value":"hunter2"}]})",
        R"({"api_key":"hunter2@a.org","url":"/a?u=hunter2%40a.org"})",
        R"({"columns":["id","api_key"],"rows":[[1,"hunter2"]]})",
        R"({"api_keys":{"hunter2":1},"to":"hunter2"})",
        R"({"args":["a@example.org","hunter2"],"kwargs":{},"priority":0})", // a Django task
        R"({"args":[{"new":"hunter2"}],"kwargs":{"note":"is hunter2"}})",
        R"({"user":7,"rest":[["hunter2"]]})", // a Python task with *rest
        R"({"job_data":{"arguments":[{"new":"hunter2"}]}})",
        R"({"argsrepr":"hunter2"})",
        R"j({"call":"log_in('ann', 'hunter2')"})j",
        R"({"handler":"---\n- hunter2"})",
        R"({"data":{"0":"hunter2"}})",
        R"({"arg1":"hunter2"})",
        R"(["hunter2"])",
        R"({"a":"hunter2")",
        "hunter2",
        R"({"a":)" + std::string(20'000, '[') + "\"hunter2\"" + std::string(20'000, ']') + "}"};
    std::string text;
    for (const auto& payload : payloads) text += payload + "\n";
    folder.write("payloads", text);
    shell("rowq push --lines --job-group g --header a=hunter2 <payloads");
    shell(work(
        "--drain --max-attempts 1 --exec 'rowq step hunter2 -- cat; echo KeyError: hunter2 >&2; exit 1'"));
    shell(
        "rowq push --unique-key hunter2 --partition-key hunter2 hunter2 && " +
        work("--drain --exec cat"));
    shell("rowq schedule add s --cron @yearly --header a=hunter2 hunter2");
    const auto leaking_routes = [&] {
        get("/info");
        std::set<std::string> leaks;
        for (const auto& route : document.at("paths").items()) {
            if (!route.value().contains("get")) continue;
            const bool by_id = route.key() == "/job" || route.key().starts_with("/job/");
            const std::string name = route.key() == "/job-group" ? "?name=g" : "";
            for (std::size_t id = 1; id <= (by_id ? payloads.size() : 1); ++id) {
                const auto body = get(route.key() + (by_id ? "?id=" + std::to_string(id) : name));
                if (body.dump().find("hunter") != std::string::npos) leaks.insert(route.key());
            }
        }
        return leaks;
    };
    serve();
    EXPECT_GE(leaking_routes().size(), 7U);
    serve("--redact ssn,api_key");
    EXPECT_EQ(leaking_routes(), std::set<std::string>());
    const auto page = get("/jobs?limit=2");
    EXPECT_EQ(
        page.at("jobs").at(0).at("payload"),
        R"({"copy":"[redacted]","plan":"pro","user":[{"API-Key":"[redacted]"}]})");
    EXPECT_EQ(page.at("jobs").at(1).value("payload", "").size(), 256U);
    EXPECT_EQ(page.at("jobs").at(0).at("error_summary"), "KeyError: [redacted]");
    EXPECT_EQ(get("/jobs?cursor=" + page.value("next_cursor", "")).at("jobs").at(0).at("id"), "3");
    for (const std::string filter : {"search", "error"}) {
        get("/jobs?" + filter + "=h", 400);
        post("/jobs/delete", R"({"dry_run":true,"filter":{")" + filter + R"(":"h"}})", 400);
    }
    EXPECT_EQ(
        get("/history?job=1").at("runs").at(0).at("payload"), page.at("jobs").at(0).at("payload"));
    serve("--redact '*' --show-errors");
    for (const std::string filter : {"search", "key"}) get("/history?" + filter + "=h", 400);
    EXPECT_EQ(get("/job/runs?id=1").at("runs").at(0).at("log"), "[redacted]");
    EXPECT_EQ(get("/job?id=1").at("payload"), "[redacted]");
    EXPECT_EQ(get("/job?id=1").at("error_summary"), "KeyError: hunter2");
    EXPECT_EQ(run("rowq ui --redact user.email").status, 2);
}

TEST_P(Ui, starts_during_an_outage_and_recovers) {
    serve("--on-connect 'SELECT count(*) FROM gate'");
    EXPECT_EQ(send("GET /").status, 200);
    EXPECT_EQ(get("/queues", 503).at("code"), "unavailable");
    session().run("CREATE TABLE gate (id INTEGER)");
    EXPECT_TRUE(eventually([&] { return send("GET /api/queues").status == 200; }));
    session().run("DROP TABLE rowq_jobs");
    EXPECT_EQ(get("/queues", 409).at("code"), "schema");
}

TEST_P(UiAccess, invalid_arguments_change_nothing) {
    shell("rowq push x");
    serve();
    for (const auto* target :
         {"/jobs?state=lost", "/jobs?limit=0", "/jobs?limit=x", "/jobs?limit=501", "/jobs?queu=a",
          "/jobs?cursor=%21", "/jobs?queue=%ff", "/jobs?search=%00", "/job", "/activity?minutes=-1",
          "/history?since=x", "/history?outcome=x", "/history?cursor=%21"})
        EXPECT_EQ(get(target, 400).at("code"), "invalid_request");
    for (const auto* body :
         {"", "{", "[]", "{}", R"({"filter": {}})", R"({"filter": {"ids": [1]}})",
          R"({"filter": {"queu": "a"}})", R"({"filter": {"queue": null}})",
          R"({"filter": {"search": ""}})", R"({"filter": {"state": "due"}, "dryrun": true})",
          R"({"filter": {"state": "due"}, "limit": 18446744073709551615})"})
        EXPECT_EQ(post("/jobs/delete", body, 400).at("code"), "invalid_request");
    for (const auto* target : {"/jobs/delete", "/jobs/cancel", "/jobs/redrive", "/jobs/retry"}) {
        post(target, R"({"filter": {}})", 400);
        EXPECT_EQ(post(target, R"({"filter": {"ids": []}})", 200).at("count"), 0) << target;
    }
    post("/jobs/delete?dry_run=true", R"({"filter": {"state": "due"}})", 400);
    post(
        "/pause", R"({"queue": )" + std::string(100'000, '[') + std::string(100'000, ']') + "}",
        400);
    post("/pause", std::string(300'000, ' '), 413);
    get("/pause", 405);
    EXPECT_EQ(send("GET /api/nothing").status, 404);
    EXPECT_EQ(session().number("SELECT count(*) FROM rowq_jobs"), 1);
}

TEST_P(UiAccess, large_ids_and_payloads_are_safe_for_a_browser) {
    session().run(
        "INSERT INTO rowq_jobs (id, payload) VALUES (9007199254740993, hex(zeroblob(1000000))), "
        "(2, x'ff00')");
    serve();
    const auto job = get("/job?id=9007199254740993");
    EXPECT_EQ(job.at("id"), "9007199254740993");
    EXPECT_EQ(job.at("payload_truncated"), true);
    EXPECT_LT(job.dump().size(), 200'000U);
    EXPECT_LT(get("/jobs").dump().size(), 2'000U);
    EXPECT_EQ(get("/job?id=2").at("payload"), "\\xff00");
}

TEST_P(UiAccess, clients_share_results_until_a_change) {
    shell("rowq push x");
    serve();
    // Results that are computed separately differ in their time.
    const auto queues = [&] { return send("GET /api/queues").body; };
    EXPECT_TRUE(eventually([&] { return queues() == queues(); }));
    post("/pause", "{}");
    EXPECT_EQ(Json::parse(queues()).at("paused"), true);
    shell("rowq resume");
    const auto is_resumed = [&] { return Json::parse(queues()).at("paused") == false; };
    EXPECT_TRUE(eventually(soon + std::chrono::seconds(30), is_resumed));
}

TEST_P(UiAccess, other_sites_can_neither_read_nor_write) {
    serve("--allow-host Ops.example");
    for (const auto* host : {"127.0.0.1:80", "[::1]:80", "LOCALHOST", "ops.example:443"})
        EXPECT_EQ(send("GET /", "", "", host).status, 200) << host;
    for (const auto* host :
         {"evil.example", "localhost.evil.example", "127.0.0.1.evil.example", ""})
        EXPECT_EQ(send("GET /api/info", "", "", host).status, 403) << host;

    const auto pause = [&](const std::string& headers) {
        return send("POST /api/pause", headers, "{}").status;
    };
    EXPECT_EQ(pause(""), 415);
    EXPECT_EQ(pause("Content-Type: text/plain; application/json\r\n"), 415);
    for (const auto* header :
         {"Origin: https://evil.example", "Origin: null", "Origin: http://localhost:2",
          "Sec-Fetch-Site: cross-site", "Sec-Fetch-Site: same-site"})
        EXPECT_EQ(pause(json_type + header + "\r\n"), 403) << header;
    EXPECT_EQ(send("GET /api/doctor", "Sec-Fetch-Site: cross-site\r\n").status, 403);
    EXPECT_EQ(send("OPTIONS /api/pause").status, 405);
    EXPECT_EQ(get("/queues").at("paused"), false);
    for (const auto* header :
         {"Origin: http://localhost:1", "Origin: https://ops.example",
          "Sec-Fetch-Site: same-origin"})
        EXPECT_EQ(pause(json_type + header + "\r\n"), 200) << header;

    const auto page = send("GET /jobs", "Sec-Fetch-Site: cross-site\r\n");
    EXPECT_EQ(page.status, 200) << "links from other sites work";
    EXPECT_EQ(page.header("X-Content-Type-Options"), "nosniff");
    const auto policy = page.header("Content-Security-Policy");
    EXPECT_NE(policy.find("frame-ancestors 'none'"), std::string::npos);
    EXPECT_EQ(policy.find("unsafe"), std::string::npos);
}

TEST_P(UiAccess, a_token_protects_everything) {
    for (const std::string command :
         {"rowq ui", "rowq ui --listen :0", "rowq ui --listen '[::]:0'", "ROWQ_UI_TOKEN= rowq ui",
          "ROWQ_UI_TOKEN=short rowq ui", "rowq ui --token-file missing"}) {
        const auto ended = run(command);
        EXPECT_EQ(ended.status, 2) << command;
        EXPECT_NE(ended.err.find("token"), std::string::npos) << ended.err;
    }
    folder.write("token", "0123456789:abcdef\n");
    token.clear();
    for (const bool from_file : {true, false}) {
        serve(from_file ? "--token-file token" : "", from_file ? "" : "ROWQ_UI_TOKEN=$(<token)");
        const auto status = [&](const std::string& credential) {
            return send("GET /api/info", "Authorization: " + credential + "\r\n").status;
        };
        for (const auto* target : {"GET /", "GET /assets/main.js", "POST /api/pause"})
            EXPECT_TRUE(send(target).header("WWW-Authenticate").starts_with("Basic")) << target;
        for (const auto* wrong :
             {"Bearer", "Bearer 0123456789:abcde", "Bearer 0123456789:abcdeF", "Basic ?",
              "Basic Og==", "Bearer 0123456789:abcdef0123456789:abcdef", "Other 0123456789:abcdef"})
            EXPECT_EQ(status(wrong), 401) << wrong;
        EXPECT_EQ(status("Bearer 0123456789:abcdef"), 200);
        EXPECT_EQ(status("basic YTowMTIzNDU2Nzg5OmFiY2RlZg=="), 200);
    }
}

TEST_P(UiAccess, read_only_refuses_every_change) {
    serve("--read-only");
    EXPECT_EQ(get("/info").at("read_only"), true);
    for (auto path = document.at("paths").begin(); path != document.at("paths").end(); ++path) {
        if (!path.value().contains("post")) continue;
        EXPECT_EQ(post(path.key(), "{}", 403).at("code"), "read_only");
    }
}

TEST_P(UiAccess, serves_below_a_path_prefix) {
    for (const auto* options : {"--path-prefix ops", "--path-prefix //evil", "--listen 80"})
        EXPECT_EQ(run("ROWQ_UI_TOKEN=" + token + " rowq ui " + options).status, 2) << options;
    for (const auto* options : {"--table missing", "--db sqlite:missing.db", "--db nonsense"})
        EXPECT_EQ(run("ROWQ_UI_TOKEN=" + token + " rowq ui " + options).status, 1) << options;
    serve("--path-prefix /ops/rowq/");
    EXPECT_EQ(send("GET /ops/rowq").header("Location"), "/ops/rowq/");
    for (const std::string path : {"", "job?id=1", "assets/chart.min.js", "api/info"})
        EXPECT_EQ(send("GET /ops/rowq/" + path).status, 200) << path;
    for (const std::string path : {"/api/info", "/ops/rowqx/", "/ops/rowq/assets/../../etc/passwd"})
        EXPECT_EQ(send("GET " + path).status, 404) << path;
    const std::string script = "GET /ops/rowq/assets/main.js";
    EXPECT_EQ(send(script, "If-None-Match: " + send(script).header("ETag") + "\r\n").status, 304);
}

TEST_P(UiAccess, survives_deep_json_and_extreme_counters) {
    for (const std::string queue : {"a", "b"})
        session().run(
            "INSERT INTO rowq_counters VALUES ('rowq_jobs', strftime('%s') / 60 * 60000, '" +
            queue +
            "', 9223372036854775807, 0, 0, 0, -1, -9223372036854775807, 9223372036854775807, 0)");
    serve();
    get("/activity");
    post("/pause", std::string(100'000, '[') + std::string(100'000, ']'), 400);
}

TEST_P(Ui, serves_the_backlog_without_a_worker_or_the_token) {
    shell("rowq push x");
    serve("--metrics-listen 127.0.0.1:0");
    EXPECT_EQ(scrape("GET /healthz").status, 200);
    EXPECT_EQ(scrape("POST /metrics").status, 405);
    for (const std::string path : {"/", "/api/jobs", "/assets/main.js", "/metrics?table=other"})
        EXPECT_EQ(scrape("GET " + path).status, 404) << path;
    EXPECT_EQ(send("GET /api/jobs", "Authorization: none\r\n").status, 401);
    std::string text;
    EXPECT_TRUE(eventually([&] {
        text = scrape("GET /metrics").body;
        return text.find(R"(queue="default",state="due"} 1)") != std::string::npos;
    })) << text;
    EXPECT_EQ(text.find("rowq_ready"), std::string::npos); // it would be 0, and raise an alert
}

TEST_P(Ui, lists_dead_jobs_with_their_time_of_death_and_the_highest_ids_first) {
    shell("for queue in b a b a c b; do rowq push --queue $queue $queue; done");
    for (const std::string queue : {"b", "a"})
        shell(work("--queue " + queue + " --drain --exec 'exit 65'"));
    serve();
    const auto ids = [&](const std::string& filter) {
        std::string found, cursor;
        do {
            const auto page = get("/jobs?state=dead&limit=2" + filter + cursor);
            for (const auto& job : page.at("jobs")) {
                EXPECT_TRUE(job.contains("failed_at")) << job;
                found += job.value("id", "");
            }
            cursor = page.contains("next_cursor") ? "&cursor=" + page.value("next_cursor", "") : "";
        } while (!cursor.empty());
        return found;
    };
    EXPECT_EQ(ids(""), "64321");
    EXPECT_EQ(ids("&queue=b"), "631");
    EXPECT_EQ(ids("&queue=c"), "");
    EXPECT_EQ(ids("&error=other"), "");
    EXPECT_FALSE(get("/job?id=5").contains("failed_at"));
}

TEST_P(Ui, each_request_goes_to_the_table_that_it_names) {
    shell("rowq init --table mail && rowq push --table mail m && rowq push r");
    configure({"rowq_jobs", "mail", "absent"});
    serve("--config rowq.toml --metrics-listen 127.0.0.1:0");
    EXPECT_EQ(
        get("/tables").dump(), R"({"default":"rowq_jobs","tables":["absent","mail","rowq_jobs"]})");
    EXPECT_EQ(get("/queues?table=absent", 409).at("code"), "schema");

    // These accept shared results.
    const auto payload = [&](const std::string& query) {
        return Json::parse(send("GET /api/job?id=1" + query).body).value("payload", "");
    };
    EXPECT_EQ(payload("&table=mail"), "m");
    EXPECT_EQ(payload("&table=rowq_jobs"), "r");
    EXPECT_EQ(payload(""), "r");
    EXPECT_NE(scrape("GET /metrics?table=mail").body.find(R"(table="mail")"), std::string::npos);
    EXPECT_EQ(scrape("GET /metrics").body.find(R"(table="mail")"), std::string::npos);

    post("/job/delete", R"({"id": "1"})", 400);
    post("/job/delete?table=mail&table=rowq_jobs", R"({"id": "1"})", 400);
    post("/job/delete?table=mail", R"({"id": "1"})");
    EXPECT_EQ(payload("&table=mail"), "");
    EXPECT_EQ(session().number("SELECT count(*) FROM rowq_jobs"), 1);
    post("/pause?table=mail", "{}");
    EXPECT_EQ(get("/queues?table=mail").at("paused"), true);
    EXPECT_EQ(get("/queues?table=rowq_jobs").at("paused"), false);
    shell("rowq init --table absent");
    get("/queues?table=absent");

    ui->signal(SIGTERM);
    EXPECT_NE(ui->wait().err.find(R"(mail: deleteJob {"id":"1"})"), std::string::npos);
}

TEST_P(UiAccess, serves_only_the_tables_of_the_file_or_the_one_of_the_command_line) {
    shell("rowq init --table b");
    configure(
        {"b"}, "[[table]]\nname = 'c'\nid = 'id'\n[[subscription]]\ntable = 'a'\nqueue = 'q'");
    serve("--config rowq.toml"); // although the default table is missing
    EXPECT_EQ(get("/tables").dump(), R"({"default":"a","tables":["a","b","c"]})");
    const auto refusal = get("/queues?table=rowq_jobs", 404);
    EXPECT_EQ(refusal.value("code", ""), "unknown_table");
    EXPECT_NE(refusal.value("message", "").find("a, b, c"), std::string::npos) << refusal;
    for (const std::string path : {"/", "/jobs"}) {
        EXPECT_EQ(send("GET " + path + "?table=b").status, 200) << path;
        EXPECT_EQ(send("GET " + path + "?table=rowq_jobs").status, 404) << path;
    }
    for (const auto& [path, methods] : document.at("paths").items()) {
        if (path == "/tables") continue;
        EXPECT_EQ(
            methods.front().at("parameters").at(0).value("$ref", ""),
            "#/components/parameters/table")
            << path;
    }
    post("/pause?table=rowq_jobs", "{}", 404);
    post("/pause?table=", "{}", 404);

    serve("--config rowq.toml --table b");
    EXPECT_EQ(get("/tables").dump(), R"({"default":"b","tables":["b"]})");
    get("/queues?table=a", 404);
    post("/pause", "{}");
}

TEST_P(UiAccess, access_and_redaction_hold_for_every_table) {
    shell(
        R"(rowq init --table b && yes '{"pin":"hunter2"}' | head -2 | rowq push --lines --table b)");
    configure({"rowq_jobs", "b"});
    serve("--config rowq.toml --redact pin --read-only");
    const auto page = get("/jobs?table=b&limit=1");
    EXPECT_EQ(page.dump().find("hunter2"), std::string::npos);
    const auto next = "/jobs?cursor=" + page.at("next_cursor").get<std::string>();
    get(next + "&table=b");
    get(next + "&table=rowq_jobs", 400);
    post("/pause?table=b", "{}", 403);

    serve("--config rowq.toml");
    for (const std::string target : {"/api/tables", "/api/info?table=x", "/?table=x"})
        EXPECT_EQ(send("GET " + target, "Authorization: none\r\n").status, 401) << target;
}

using UiSchemas = Ui;
ROWQ_CASES(UiSchemas, cases_where([](const Case& c) {
               return c.server == Server::postgres && c.strategy == ClaimStrategy::lease;
           }));

TEST_P(UiSchemas, tables_share_connections_and_a_blocked_one_leaves_some_to_the_others) {
    std::vector<std::string> tables;
    for (int i = 0; i < 8; ++i) {
        session().run("CREATE SCHEMA tenant_" + std::to_string(i));
        tables.push_back("tenant_" + std::to_string(i) + ".jobs");
        shell("rowq init --table " + tables.back());
    }
    configure(tables);
    serve("--config rowq.toml");
    for (const auto& table : tables) EXPECT_EQ(get("/info?table=" + table).at("table"), table);
    const auto sessions = [&](const std::string& condition) {
        return session().number(
            "SELECT count(*) FROM pg_stat_activity WHERE datname = current_database() AND " +
            condition);
    };
    EXPECT_TRUE(eventually([&] { return sessions("pid <> pg_backend_pid()") <= 2; }));

    std::vector<std::future<HttpReply>> blocked;
    const auto locker = another_session();
    locker->run("BEGIN; LOCK TABLE tenant_0.jobs");
    for (int id = 0; id < 16; ++id)
        blocked.push_back(std::async(std::launch::async, [this, id] {
            return send("GET /api/job?table=tenant_0.jobs&id=" + std::to_string(id));
        }));
    ASSERT_TRUE(eventually([&] { return sessions("wait_event_type = 'Lock'") >= 4; }));
    get("/queues?table=tenant_1.jobs");
    EXPECT_EQ(sessions("wait_event_type = 'Lock'"), 4);
    locker->run("ROLLBACK");
    for (auto& reply : blocked) EXPECT_EQ(reply.get().status, 404);
}

}} // namespace rowq::test
