// rowq_clusters KIND CLUSTER_DIR OUTPUT_DIR FAULTS: runs every claim strategy side by side on one
// cluster, while the node that takes the writes is killed, frozen and switched over in turn.
// tests/clusters/run starts it. Exits with 1 if a guarantee was broken; times are only reported.
#include "cluster.hpp"
#include "router.hpp"
#include "support/eventually.hpp"
#include "support/stalls.hpp"
#include "workload.hpp"
#include "write_probe.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <chrono>
#include <iostream>
#include <list>
#include <map>
#include <stdexcept>
#include <string>
#include <thread>
#include <vector>

namespace rowq::test::clusters { namespace {

using namespace std::chrono_literals;

constexpr std::array fault_kinds{"kill", "freeze", "switchover"};

// How long after an outage a claim can still fail because of it.
constexpr std::int64_t aftermath = std::chrono::nanoseconds(lease_length).count();

double in_seconds(std::int64_t nanoseconds) { return static_cast<double>(nanoseconds) / 1e9; }

std::vector<Variant> variants_for(Routing routing) {
    std::vector<Variant> variants;
    for (const auto strategy :
         {ClaimStrategy::lease, ClaimStrategy::row_lock, ClaimStrategy::advisory}) {
        variants.push_back({routing, strategy, "", false});
        variants.push_back({routing, strategy, "", true});
        if (strategy == ClaimStrategy::advisory) continue; // it has no FIFO order on any server
        variants.push_back({routing, strategy, "one", true});
        variants.push_back({routing, strategy, "key", false});
    }
    return variants;
}

bool may_be_refused(const Variant& variant) {
    return variant.routing == Routing::every_node &&
           (variant.strategy != ClaimStrategy::lease || !variant.fifo.empty());
}

class Trial {
public:
    Trial(const Cluster& cluster, std::string folder)
        : cluster_(cluster),
          folder_(std::move(folder)),
          probe_(cluster),
          router_(cluster.port(1)) {}

    // Returns whether all guarantees held.
    bool run(std::size_t faults) {
        if (cluster_.several_writers()) {
            check_the_checker();
            add_workloads(Routing::every_node);
            add_workloads(Routing::single_writer);
        } else {
            add_workloads(Routing::primary);
        }
        for (Workload* workload : running_) workload->start_pushing();
        for (std::size_t i = 0; i < faults; ++i) {
            work_undisturbed();
            fail_over(fault_kinds.at(i % fault_kinds.size()));
        }
        work_undisturbed();
        for (Workload* workload : running_) workload->stop_pushing();
        for (const auto& [from, until] : stalls_.all())
            outages_.push_back({from, until + aftermath});
        return report();
    }

private:
    // Row locks on different nodes do not exclude each other, and the history must show that.
    void check_the_checker() {
        Workload workload(
            cluster_, {Routing::misdeclared, ClaimStrategy::row_lock, "", false}, 0, folder_);
        if (workload.refused()) throw std::runtime_error("single_writer=true was refused");
        workload.start_pushing();
        const auto overlap = [&] {
            return workload.history().problems(0).find("started while") != std::string::npos;
        };
        if (!eventually(2min, overlap, 500ms))
            throw std::runtime_error("the history checker missed row locks on three writers");
    }

    void add_workloads(Routing routing) {
        for (const Variant& variant : variants_for(routing)) {
            Workload& workload = all_.emplace_back(cluster_, variant, router_.port(), folder_);
            if (!workload.refused()) running_.push_back(&workload);
        }
    }

    // The checker excuses lost claims during an outage, so much of the load must run outside one.
    static void work_undisturbed() { std::this_thread::sleep_for(lease_length + 5s); }

    [[nodiscard]] int writer() const {
        return cluster_.several_writers() ? routed_ : probe_.first_write(monotonic_ns()).node;
    }

    void fail_over(const std::string& fault) {
        const int victim = writer();
        try {
            break_node(fault, victim);
        } catch (const std::exception&) {
            cluster_.command("kill", victim); // a frozen node would block the probe's destructor
            throw;
        }
        const auto thawed = monotonic_ns();
        cluster_.command(fault == "freeze" ? "thaw" : "restart", victim);
        // A thawed node acts as a writer until it learns that it was replaced.
        if (fault == "freeze") outages_.push_back({thawed, monotonic_ns()});
        for (Workload* workload : running_) workload->return_to(victim);
    }

    // Returns when all workloads run on the other nodes.
    void break_node(const std::string& fault, int victim) {
        for (Workload* workload : running_) workload->mark();
        const auto began = monotonic_ns();
        cluster_.command(fault, victim);
        // Other writers accept writes until the fault takes effect, so those must not count.
        const auto write =
            probe_.first_write(cluster_.several_writers() ? monotonic_ns() : began, victim);
        routed_ = write.node;
        router_.switch_to(cluster_.port(routed_));

        std::int64_t last = write.committed;
        for (const Workload* workload : running_) {
            std::optional<std::int64_t> resumed;
            const auto has_resumed = [&] {
                resumed = workload->resumed(write.committed, victim);
                return resumed.has_value();
            };
            if (!eventually(2min, has_resumed, 500ms))
                throw std::runtime_error(workload->name() + " did not resume after a " + fault);
            double& slowest = slowest_[workload][fault];
            slowest = std::max(slowest, in_seconds(*resumed - write.committed));
            last = std::max(last, *resumed);
        }
        outages_.push_back({began, last + aftermath});
        std::cout << fmt::format(
                         "{} node {} at {}: node {} wrote after {:.1f} s, all workloads resumed "
                         "{:.1f} s later",
                         fault, victim, began, write.node, in_seconds(write.committed - began),
                         in_seconds(last - write.committed))
                  << std::endl;
    }

    bool report() {
        std::cout << "\n| workload | result | jobs | runs without an outcome "
                     "| slowest resume after kill | freeze | switchover |\n"
                     "|---|---|---|---|---|---|---|\n";
        std::string problems;
        for (Workload& workload : all_) {
            std::string found;
            if (workload.refused()) {
                if (!may_be_refused(workload.variant())) found = "it must not be refused\n";
                std::cout << "| " << workload.name() << " | refused | | | | | |\n";
            } else {
                found = workload.finish(writer(), outages_);
                std::cout << row_of(workload, found.empty()) << std::endl;
            }
            if (!found.empty())
                problems += fmt::format("{}/{}:\n{}", folder_, workload.name(), found);
        }
        std::cout << '\n' << problems;
        return problems.empty();
    }

    [[nodiscard]] std::string row_of(const Workload& workload, bool passed) {
        const History history = workload.history();
        std::string row = fmt::format(
            "| {} | {} | {} | {} |", workload.name(), passed ? "passed" : "FAILED",
            history.count("pushed"), history.unsettled_runs());
        const auto& slowest = slowest_[&workload];
        for (const char* fault : fault_kinds)
            row += slowest.contains(fault) ? fmt::format(" {:.1f} s |", slowest.at(fault)) : " |";
        return row;
    }

    const Cluster& cluster_;
    std::string folder_;
    WriteProbe probe_;
    Router router_;
    int routed_ = 1; // the router's node
    Stalls stalls_;
    std::list<Workload> all_;
    std::vector<Workload*> running_;
    std::vector<Outage> outages_;
    std::map<const Workload*, std::map<std::string, double>> slowest_; // seconds, by fault
};

}} // namespace rowq::test::clusters

int main(int argc, char** argv) try {
    const std::vector<std::string> arguments(argv + 1, argv + argc);
    if (arguments.size() != 4) throw std::runtime_error("run it through tests/clusters/run");
    const rowq::test::clusters::Cluster cluster(arguments[0], arguments[1]);
    return rowq::test::clusters::Trial(cluster, arguments[2]).run(std::stoul(arguments[3])) ? 0 : 1;
} catch (const std::exception& error) {
    std::cerr << "rowq_clusters: " << error.what() << std::endl;
    return 1;
}
