// The spans of OpenTelemetryMiddleware, as the real SDK exports them.
#include <rowq/bridges/opentelemetry.hpp> // first, to check that it is self-contained
//
#include "support/matrix.hpp"

#include <opentelemetry/exporters/memory/in_memory_span_data.h>
#include <opentelemetry/exporters/memory/in_memory_span_exporter_factory.h>
#include <opentelemetry/sdk/trace/simple_processor_factory.h>
#include <opentelemetry/sdk/trace/tracer_provider_factory.h>

#include <memory>
#include <span>
#include <stdexcept>
#include <string>
#include <vector>

namespace rowq::test { namespace {

namespace sdk = opentelemetry::sdk::trace;
namespace memory = opentelemetry::exporter::memory;
using opentelemetry::trace::SpanKind;
using opentelemetry::trace::StatusCode;

template <class T = std::string>
T attribute(const auto& span_or_link, const std::string& name) {
    return opentelemetry::nostd::get<T>(span_or_link.GetAttributes().at(name));
}

class Spans : public QueueTest {
protected:
    [[nodiscard]] Broker traced_broker(OpenTelemetryOptions with = {}) {
        with.tracer = tracer;
        return Broker(
            database().url(),
            options().middleware(std::make_shared<OpenTelemetryMiddleware>(with)));
    }

    // Returns the index-th span of this name, in the order in which they ended.
    [[nodiscard]] const sdk::SpanData& span(const std::string& name, std::size_t index = 0) {
        for (auto& ended : exported_->GetSpans()) spans_.push_back(std::move(ended));
        for (const auto& one : spans_) {
            if (one->GetName() == name && index-- == 0) return *one;
        }
        throw std::runtime_error("there is no span " + name);
    }

private:
    std::shared_ptr<memory::InMemorySpanData> exported_;
    std::vector<std::unique_ptr<sdk::SpanData>> spans_;
    std::unique_ptr<sdk::TracerProvider> provider_ =
        sdk::TracerProviderFactory::Create(sdk::SimpleSpanProcessorFactory::Create(
            memory::InMemorySpanExporterFactory::Create(exported_)));

protected:
    opentelemetry::nostd::shared_ptr<opentelemetry::trace::Tracer> tracer =
        provider_->GetTracer("test");
};

ROWQ_CASES(Spans, (std::vector<Case>{{Server::sqlite, ClaimStrategy::lease}}));

TEST_P(Spans, form_one_trace_from_a_request_through_a_job_to_its_follow_up) {
    auto broker = traced_broker();
    Publisher<std::string> publisher(broker, jobs(), "q"), follow_ups(broker, jobs(), "later");
    auto request = tracer->StartSpan("request");
    {
        const opentelemetry::trace::Scope active(request);
        publisher.push("x");
    }
    request->End();
    broker.subscribe(jobs(), "q", [&](const std::string&) { follow_ups.push("y"); }).drain();
    broker.run();

    const auto &send = span("send q"), &process = span("process q");
    EXPECT_EQ(send.GetParentSpanId(), span("request").GetSpanId());
    EXPECT_EQ(process.GetParentSpanId(), send.GetSpanId());
    EXPECT_EQ(span("send later").GetParentSpanId(), process.GetSpanId());
    EXPECT_EQ(span("send later").GetTraceId(), span("request").GetTraceId());
    EXPECT_EQ(process.GetLinks().at(0).GetSpanContext().span_id(), send.GetSpanId());
    EXPECT_EQ(send.GetSpanKind(), SpanKind::kProducer);
    EXPECT_EQ(process.GetSpanKind(), SpanKind::kConsumer);
    for (const auto* one : {&send, &process}) {
        const std::string operation = one == &send ? "send" : "process";
        EXPECT_EQ(attribute(*one, "messaging.system"), "rowq");
        EXPECT_EQ(attribute(*one, "messaging.operation.name"), operation);
        EXPECT_EQ(attribute(*one, "messaging.operation.type"), operation);
        EXPECT_EQ(attribute(*one, "messaging.destination.name"), "q");
        EXPECT_EQ(attribute(*one, "messaging.message.id"), "1");
        EXPECT_FALSE(one->GetAttributes().contains("messaging.batch.message_count"));
        EXPECT_EQ(one->GetStatus(), StatusCode::kUnset);
    }
    EXPECT_EQ(attribute(process, "messaging.rowq.outcome"), "ack");
}

TEST_P(Spans, of_a_batch_link_to_every_push) {
    auto broker = traced_broker();
    Publisher<std::string> publisher(broker, jobs(), "q");
    publisher.push_many({"a", "b"});
    publisher.push("c");
    add({.id = 4, .headers = R"({"traceparent":"invalid"})"});
    broker.subscribe(jobs(), "q", [](std::span<const std::string>) {})
        .batch(4)
        .batch_wait(std::chrono::minutes(1))
        .drain();
    broker.run();

    EXPECT_EQ(attribute<std::int64_t>(span("send q"), "messaging.batch.message_count"), 2);
    const auto& process = span("process q");
    EXPECT_EQ(attribute<std::int64_t>(process, "messaging.batch.message_count"), 4);
    EXPECT_FALSE(process.GetParentSpanId().IsValid());
    const auto& links = process.GetLinks();
    ASSERT_EQ(links.size(), 3U);
    EXPECT_EQ(links[1].GetSpanContext().span_id(), span("send q").GetSpanId());
    EXPECT_EQ(links[2].GetSpanContext().span_id(), span("send q", 1).GetSpanId());
    EXPECT_EQ(attribute(links[2], "messaging.message.id"), "3");
}

TEST_P(Spans, record_failures) {
    auto broker = traced_broker();
    Publisher<std::string> publisher(broker, jobs(), "q");
    EXPECT_THROW(publisher.push("x", {.headers = "[]"}), Error);
    publisher.push("x");
    broker
        .subscribe(
            jobs(), "q",
            [](const std::string&, const Delivery& job) {
                if (job.attempt() == 1) throw std::domain_error("not today");
                return job.attempt() == 2 ? retry() : ack();
            })
        .poll_interval(often)
        .drain();
    broker.run();

    EXPECT_EQ(span("send q").GetStatus(), StatusCode::kError);
    EXPECT_EQ(attribute(span("send q"), "error.type"), "header");
    EXPECT_EQ(span("process q").GetStatus(), StatusCode::kError);
    EXPECT_EQ(span("process q").GetDescription(), "not today");
    EXPECT_EQ(attribute(span("process q"), "error.type"), "std::domain_error");
    EXPECT_EQ(attribute(span("process q", 1), "error.type"), "retry");
    EXPECT_EQ(span("process q", 2).GetStatus(), StatusCode::kUnset);
    EXPECT_EQ(attribute<std::int64_t>(span("process q", 2), "messaging.rowq.attempt"), 3);
}

TEST_P(Spans, keep_a_given_context_and_can_start_new_traces) {
    auto broker = traced_broker({.continue_trace = false, .name_sends_by_table = true});
    const TraceContext given{"00-0af7651916cd43dd8448eb211c80319c-b7ad6b7169203331-01", "a=1"};
    Publisher<std::string>(broker, jobs(), "q").push("x", {.trace = given});
    Publisher<std::string>(broker, jobs({.headers = false}), "q").push("untraced");
    std::vector<TraceContext> seen;
    broker
        .subscribe(
            jobs(), "q",
            [&](const std::string&, const Delivery& job) { seen.push_back(job.trace()); })
        .drain();
    broker.run();

    EXPECT_EQ(seen, (std::vector<TraceContext>{given, {}}));
    EXPECT_EQ(span("send jobs").GetSpanKind(), SpanKind::kClient);
    EXPECT_EQ(span("send jobs").GetLinks().size(), 1U);
    EXPECT_FALSE(span("process q").GetParentSpanId().IsValid());
    EXPECT_EQ(span("process q").GetLinks().at(0).GetSpanContext().trace_state()->ToHeader(), "a=1");
    EXPECT_TRUE(span("process q", 1).GetLinks().empty());
}

}} // namespace rowq::test
