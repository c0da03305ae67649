// Prometheus metrics for a broker and the backlog of its table.
#include "support/example_db.hpp"

#include <rowq/metrics.hpp>
#include <rowq/rowq.hpp>

constexpr auto jobs = rowq::table("jobs").id("id", rowq::generated).payload("payload");

int main() {
    support::sql("CREATE TABLE jobs (id INTEGER PRIMARY KEY, payload TEXT NOT NULL)");

    // begin: export
    const auto metrics = std::make_shared<rowq::Metrics>(); // also logs, like the default observer
    rowq::Broker broker{support::url, rowq::BrokerOptions{}.observer(metrics)};
    rowq::MetricsExporter exporter{metrics, broker};
    exporter.watch(broker, jobs);
    // end: export

    rowq::Publisher<std::string>{broker, jobs}.push_many({"a", "b"});
    broker.subscribe(jobs, [](const std::string&) {}).drain();
    broker.run();

    // begin: export
    const std::string body = exporter.text(); // answer GET /metrics with this
    // end: export
    const auto* acks = R"(rowq_jobs_settled_total{table="jobs",queue="jobs",outcome="ack"} 2)";
    support::expect(body.find(acks) != std::string::npos, "two acks were counted");
}
