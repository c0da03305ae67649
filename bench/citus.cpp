// citus [ROUNDS]: measures the servers' CPU time per job, with the shards on two and on four data nodes.
// ROWQ_TEST_CITUS names the coordinator as a superuser. All nodes must run on this host.
#include "harness/results.hpp"
#include "support/postgres_database.hpp"

#include <rowq/json.hpp>
#include <rowq/rowq.hpp>

#include <fmt/format.h>
#include <fmt/ranges.h>
#include <unistd.h>

#include <filesystem>
#include <fstream>
#include <future>
#include <iterator>
#include <sstream>
#include <thread>

namespace {

using rowq::test::Session;

// The fields of /proc/PID/stat that follow the command name.
std::vector<std::string> process_fields(const std::filesystem::path& process) {
    std::ifstream file(process / "stat");
    std::string line;
    std::getline(file, line);
    std::istringstream rest(line.substr(line.rfind(')') + 1));
    return {std::istream_iterator<std::string>(rest), {}};
}

// Adds up a postmaster and its children, including those that have exited.
double server_cpu_seconds(const std::string& postmaster) {
    constexpr std::size_t parent = 1, first_time = 11, times = 4;
    double ticks = 0;
    for (const auto& process : std::filesystem::directory_iterator("/proc")) {
        const auto fields = process_fields(process);
        if (fields.size() < first_time + times ||
            (process.path().filename() != postmaster && fields[parent] != postmaster))
            continue;
        for (std::size_t i = 0; i < times; ++i) ticks += std::stod(fields[first_time + i]);
    }
    return ticks / static_cast<double>(sysconf(_SC_CLK_TCK));
}

// A process that exits while /proc is being read would be missed.
void let_sessions_exit() { std::this_thread::sleep_for(std::chrono::milliseconds(500)); }

class CitusBenchmark {
public:
    explicit CitusBenchmark(std::string url) : url_(std::move(url)) {}

    // With 0 data nodes, uses an ordinary table on the coordinator. There are always four clients.
    void run(int data_nodes, bool through_coordinator) {
        session_->run("DROP SCHEMA IF EXISTS rowq_bench CASCADE; CREATE SCHEMA rowq_bench");
        {
            rowq::Broker broker(url_);
            jobs_ = rowq::create_standard_table(
                broker, {.name = "rowq_bench.jobs", .distributed = data_nodes > 0});
        }
        if (data_nodes > 0) place_shards(data_nodes);
        const auto nodes = session_->column(
            "SELECT format('host=%s&port=%s', nodename, nodeport) FROM pg_dist_node WHERE groupid > 0 ORDER BY groupid");
        clients_.assign(4, url_);
        for (std::size_t i = 0; i < clients_.size() && !through_coordinator; ++i)
            clients_[i] += (url_.find('?') == std::string::npos ? "?" : "&") +
                           nodes.at(i % static_cast<std::size_t>(data_nodes));

        constexpr int backlog = 200'000, few = 1'000;
        layout_ = fmt::format(
            "{} data nodes, clients on {}", data_nodes,
            through_coordinator ? "the coordinator" : "them");
        fmt::print("{}\n", layout_);
        measure("push, 100 per call", backlog, [&](auto& url) { push(url, backlog / 400, 100); });
        session_->run("ANALYZE rowq_bench.jobs");
        measure("claim and ack, prefetching", backlog, [&](auto& url) { drain(url, 0); });
        session_->run("VACUUM rowq_bench.jobs");
        measure("push, 1 per call", few, [&](auto& url) { push(url, few / 4, 1); });
        measure("claim and ack, 1 at a time", few, [&](auto& url) { drain(url, 1); });
        session_->run("DROP SCHEMA rowq_bench CASCADE");
    }

    void print_medians() const {
        fmt::print("\nMedians and ranges of the total and the coordinator\n");
        for (const auto& [name, one] : samples_)
            fmt::print(
                "{:<72}{:<24}{}\n", name, rowq::bench::median_and_range(one.total, 0),
                rowq::bench::median_and_range(one.coordinator, 1));
    }

private:
    struct Samples {
        std::vector<double> total, coordinator;
    };

    void place_shards(int data_nodes) {
        const auto moves = session_->column(fmt::format(
            "SELECT format('SELECT citus_move_shard_placement(%s, %L, %s, %L, %s, %L)', shardid,"
            " p.nodename, p.nodeport, n.nodename, n.nodeport, 'block_writes')"
            " FROM pg_dist_shard_placement p JOIN pg_dist_shard USING (shardid), LATERAL (SELECT *"
            " FROM pg_dist_node WHERE groupid > 0 ORDER BY groupid LIMIT 1 OFFSET shardid % {}) n"
            " WHERE logicalrelid = CAST('rowq_bench.jobs' AS regclass)"
            " AND (p.nodename, p.nodeport) <> (n.nodename, n.nodeport)",
            data_nodes));
        for (const auto& move : moves) session_->run(move);
        session_->run("CALL citus_cleanup_orphaned_resources()");
    }

    void push(const std::string& url, int calls, std::size_t jobs_per_call) const {
        rowq::Broker broker(url);
        rowq::Publisher<std::string> publisher(broker, jobs_, "q");
        const std::vector payloads(jobs_per_call, std::string(100, 'x'));
        for (int i = 0; i < calls; ++i) publisher.push_many(payloads);
    }

    void drain(const std::string& url, std::size_t max_in_flight) const {
        rowq::Broker broker(url);
        auto subscription = broker.subscribe(jobs_, "q", [](const std::string&) {}).drain();
        if (max_in_flight > 0)
            subscription.max_in_flight(max_in_flight);
        else
            subscription.workers(4);
        broker.run();
    }

    void measure(
        std::string_view name, int count, const std::function<void(const std::string&)>& work) {
        let_sessions_exit();
        std::vector<double> before;
        for (const auto& pid : postmasters_) before.push_back(server_cpu_seconds(pid));
        std::vector<std::future<void>> runs;
        for (const auto& url : clients_) runs.push_back(std::async(std::launch::async, work, url));
        for (auto& one : runs) one.get();
        let_sessions_exit();
        std::vector<double> used;
        double total = 0;
        for (std::size_t i = 0; i < postmasters_.size(); ++i)
            total +=
                used.emplace_back((server_cpu_seconds(postmasters_[i]) - before[i]) * 1e6 / count);
        fmt::print("  {:<28}{:>8.1f} ={:>8.1f}\n", name, total, fmt::join(used, ""));
        auto& samples = samples_[fmt::format("{}; {}", name, layout_)];
        samples.total.push_back(total);
        samples.coordinator.push_back(used.front());
    }

    std::string url_;
    std::unique_ptr<Session> session_ = rowq::test::connect_to_postgres(url_);
    std::vector<std::string> postmasters_ =
        session_->column("SELECT result FROM run_command_on_all_nodes("
                         "$$SELECT split_part(pg_read_file('postmaster.pid'), chr(10), 1)$$)"
                         " JOIN pg_dist_node USING (nodeid) ORDER BY groupid");
    rowq::Table<void> jobs_ = rowq::standard_table();
    std::vector<std::string> clients_; // their URLs
    std::string layout_;
    std::map<std::string, Samples> samples_;
};

} // namespace

int main(int argc, char** argv) try {
    const char* url = std::getenv("ROWQ_TEST_CITUS");
    if (url == nullptr) throw std::runtime_error("set ROWQ_TEST_CITUS to the coordinator's URL");
    CitusBenchmark benchmark(url);
    fmt::print(
        "Server CPU in microseconds per job: the total, the coordinator, and each data node\n");
    for (int round = 0; round < (argc > 1 ? std::stoi(argv[1]) : 5); ++round) {
        benchmark.run(0, true);
        benchmark.run(2, false);
        benchmark.run(4, false);
    }
    benchmark.run(4, true);
    benchmark.print_medians();
} catch (const std::exception& error) {
    fmt::print(stderr, "citus: {}\n", error.what());
    return 1;
}
