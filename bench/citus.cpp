// Measures the servers' CPU time per job on Citus, with the shards on one and on two data nodes.
// ROWQ_TEST_CITUS names the coordinator as a superuser. All nodes must run on this host.
#include "admin/init.hpp"
#include "support/postgres_database.hpp"

#include <rowq/rowq.hpp>

#include <fmt/format.h>
#include <unistd.h>

#include <chrono>
#include <cstdlib>
#include <filesystem>
#include <fstream>
#include <functional>
#include <iterator>
#include <sstream>
#include <string>
#include <thread>
#include <vector>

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

    // With 0 data nodes, uses an ordinary table on the coordinator.
    void run(int data_nodes) {
        session_->run("DROP SCHEMA IF EXISTS rowq_bench CASCADE; CREATE SCHEMA rowq_bench");
        options_.bucket = options_.distributed = data_nodes > 0;
        rowq::detail::admin::init(*rowq::detail::db::open_database(url_, {}), options_);
        if (data_nodes > 0) place_shards(data_nodes);
        constexpr int backlog = 20'000, few = 400;
        fmt::print("{} data nodes\n", data_nodes);
        measure("push, 100 per call", backlog, [&] { push(backlog / 100, 100); });
        session_->run("ANALYZE rowq_bench.jobs");
        measure("claim and ack, prefetching", backlog, [&] { drain(0); });
        session_->run("VACUUM rowq_bench.jobs");
        measure("push, 1 per call", few, [&] { push(few, 1); });
        measure("claim and ack, 1 at a time", few, [&] { drain(1); });
        session_->run("DROP SCHEMA rowq_bench CASCADE");
    }

private:
    [[nodiscard]] rowq::Table<void> jobs() const {
        return rowq::detail::Access::make<rowq::Table<void>>(
            rowq::detail::sql::init_description(options_));
    }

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

    void push(int calls, std::size_t jobs_per_call) const {
        rowq::Broker broker(url_);
        rowq::Publisher<std::string> publisher(broker, jobs(), "q");
        const std::vector payloads(jobs_per_call, std::string(100, 'x'));
        for (int i = 0; i < calls; ++i) publisher.push_many(payloads);
    }

    void drain(std::size_t max_in_flight) const {
        rowq::Broker broker(url_);
        auto subscription = broker.subscribe(jobs(), "q", [](const std::string&) {}).drain();
        if (max_in_flight > 0)
            subscription.max_in_flight(max_in_flight);
        else
            subscription.workers(4);
        broker.run();
    }

    void measure(std::string_view name, int count, const std::function<void()>& work) const {
        let_sessions_exit();
        std::vector<double> before;
        for (const auto& pid : postmasters_) before.push_back(server_cpu_seconds(pid));
        work();
        let_sessions_exit();
        fmt::print("  {:<28}", name);
        for (std::size_t i = 0; i < postmasters_.size(); ++i)
            fmt::print("{:>8.0f}", (server_cpu_seconds(postmasters_[i]) - before[i]) * 1e6 / count);
        fmt::print("\n");
    }

    std::string url_;
    std::unique_ptr<Session> session_ = rowq::test::connect_to_postgres(url_);
    std::vector<std::string> postmasters_ =
        session_->column("SELECT result FROM run_command_on_all_nodes("
                         "$$SELECT split_part(pg_read_file('postmaster.pid'), chr(10), 1)$$)"
                         " JOIN pg_dist_node USING (nodeid) ORDER BY groupid");
    rowq::detail::sql::InitOptions options_{.table = "rowq_bench.jobs"};
};

} // namespace

int main() try {
    const char* url = std::getenv("ROWQ_TEST_CITUS");
    if (url == nullptr) throw std::runtime_error("set ROWQ_TEST_CITUS to the coordinator's URL");
    CitusBenchmark benchmark(url);
    fmt::print("Server CPU in microseconds per job: the coordinator, then each data node\n");
    for (const int data_nodes : {0, 1, 2}) benchmark.run(data_nodes);
} catch (const std::exception& error) {
    fmt::print(stderr, "citus: {}\n", error.what());
    return 1;
}
