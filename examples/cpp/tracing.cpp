// A W3C trace context travels from a request to its job, and on to a follow-up job.
#include "support/example_db.hpp"

#include <rowq/rowq.hpp>

constexpr auto jobs =
    rowq::table("jobs").id("id", rowq::generated).headers("headers").payload("payload");

int main() {
    support::sql("CREATE TABLE jobs (id INTEGER PRIMARY KEY, headers TEXT, payload TEXT NOT NULL)");

    rowq::Broker broker{support::url};
    rowq::Publisher<std::string> publisher{broker, jobs};

    // begin: pass-on
    // Usually the `traceparent` header of the request that is being served.
    const rowq::TraceContext request{"00-0af7651916cd43dd8448eb211c80319c-b7ad6b7169203331-01"};
    publisher.push("charge", {.trace = request});

    std::string receipt_trace;
    const auto handle = [&, publisher](const std::string& step, const rowq::Delivery& delivery) {
        if (step == "charge") publisher.push("receipt", {.trace = delivery.trace()});
        if (step == "receipt") receipt_trace = delivery.trace().trace_id();
    };
    // end: pass-on
    broker.subscribe(jobs, handle).drain();
    broker.run();

    support::expect(receipt_trace == request.trace_id(), "the receipt is in the request's trace");
}
