// Middleware around pushes, and the trace context that a push stores.
#include "support/matrix.hpp"

#if ROWQ_WITH_SQLITE
#include <rowq/native/sqlite.hpp>
#endif

#include <functional>
#include <memory>
#include <stdexcept>
#include <string>
#include <utility>
#include <vector>

namespace rowq::test { namespace {

class AroundPush final : public Middleware {
public:
    using Body = std::function<void(PublishCall&, const Next&)>;
    explicit AroundPush(Body body) : body_(std::move(body)) {}
    void publish(PublishCall& call, const Next& next) override { body_(call, next); }

private:
    Body body_;
};

#if ROWQ_WITH_SQLITE

// Middleware does not depend on the database.
class PublishingMiddleware : public QueueTest {
protected:
    [[nodiscard]] Broker broker_with(const std::vector<AroundPush::Body>& bodies) {
        auto with = options();
        for (const auto& body : bodies) with.middleware(std::make_shared<AroundPush>(body));
        return Broker(database().url(), with);
    }
    [[nodiscard]] std::optional<Error> push_error(const AroundPush::Body& body) {
        auto broker = broker_with({body});
        return error_of([&] { Publisher<std::string>(broker, jobs(), "q").push("x"); });
    }
};

ROWQ_CASES(PublishingMiddleware, (std::vector<Case>{{Server::sqlite, ClaimStrategy::lease}}));

TEST_P(PublishingMiddleware, nests_in_order_and_sees_the_push) {
    std::string order;
    std::vector<Id> seen;
    auto broker = broker_with(
        {[&](PublishCall& call, const Middleware::Next& next) {
             order += "a";
             EXPECT_EQ(call.table, "jobs");
             EXPECT_EQ(call.queue, "q");
             EXPECT_EQ(call.count, 2U);
             EXPECT_TRUE(call.stores_headers);
             call.options.priority = call.options.priority.value() + 1;
             next();
             seen = std::exchange(call.ids, {});
             order += "d";
         },
         [&](PublishCall&, const Middleware::Next& next) {
             order += "b";
             next();
             order += "c";
         }});
    Publisher<std::string> publisher(broker, jobs(), "q");
    EXPECT_TRUE(publisher.push_many(std::vector<std::string>()).ids.empty());
    const auto ids = publisher.push_many({"x", "y"}, {.priority = 4}).ids;
    EXPECT_EQ(order, "abcd");
    EXPECT_EQ(ids.size(), 2U);
    EXPECT_EQ(ids, seen);
    EXPECT_EQ(count("priority = 5"), 2);
}

TEST_P(PublishingMiddleware, wraps_pushes_in_transactions_and_on_native_sessions) {
    auto broker = broker_with({[](PublishCall& call, const Middleware::Next& next) {
        call.options.priority = 9;
        next();
    }});
    Publisher<std::string> publisher(broker, jobs(), "other");
    add({.id = 1});
    publisher.push(static_cast<sqlite3*>(session().handle()), "native");
    broker.subscribe(jobs(), "q", [&](const std::string&, const Delivery&, Tx& tx) {
        publisher.push(tx, "transactional");
    });
    broker.start();
    ASSERT_TRUE(eventually_settled(Outcome::Type::ack)) << recorder->troubles();
    EXPECT_EQ(count("priority = 9"), 2);
}

TEST_P(PublishingMiddleware, cannot_make_a_failed_push_look_successful) {
    using Next = Middleware::Next;
    EXPECT_THROW(
        static_cast<void>(
            push_error([](PublishCall&, const Next&) { throw std::domain_error("no"); })),
        std::domain_error);
    EXPECT_EQ(push_error([](PublishCall&, const Next&) {}).value().code(), ErrorCode::publish);
    const auto absorbed = push_error([](PublishCall& call, const Next& next) {
        call.options.headers = "[]";
        EXPECT_EQ(error_of(next).value().code(), ErrorCode::header);
    });
    EXPECT_EQ(absorbed.value().code(), ErrorCode::publish);
    EXPECT_EQ(count(), 0);
    const auto twice = push_error([](PublishCall&, const Next& next) {
        next();
        next();
    });
    EXPECT_EQ(twice.value().code(), ErrorCode::invalid_config);
    EXPECT_EQ(count(), 1);
}

TEST_P(PublishingMiddleware, is_neither_called_nor_kept_after_the_broker_is_gone) {
    auto middleware = std::make_shared<AroundPush>([](auto&, auto&) { ADD_FAILURE(); });
    std::optional<Broker> broker(std::in_place, database().url(), options().middleware(middleware));
    Publisher<std::string> publisher(*broker, jobs(), "q");
    broker.reset();
    EXPECT_EQ(middleware.use_count(), 1);
    EXPECT_EQ(error_of([&] { publisher.push("x"); }).value().code(), ErrorCode::closed);
}

#endif

class PushedTraces : public QueueTest {
protected:
    // Pushes one job, consumes it and returns its headers and trace context.
    [[nodiscard]] std::pair<std::string, TraceContext> delivered(
        const Table<void>& described, const PushOptions& with) {
        auto broker = this->broker();
        Publisher<std::string>(broker, described, "q").push("x", with);
        std::pair<std::string, TraceContext> seen;
        broker
            .subscribe(
                described, "q",
                [&](const std::string&, const Delivery& job) {
                    seen = {job.headers(), job.trace()};
                })
            .poll_interval(often)
            .drain();
        broker.run();
        return seen;
    }

    const TraceContext trace{
        "00-0af7651916cd43dd8448eb211c80319c-b7ad6b7169203331-01", "a=\"1\",b=2"};
};

ROWQ_CASES(PushedTraces, cases_of(ClaimStrategy::lease));

TEST_P(PushedTraces, reach_the_handler_beside_other_headers) {
    EXPECT_EQ(delivered(jobs(), {.trace = trace}).second, trace);
    const TraceContext stateless{trace.traceparent};
    const auto [headers, replaced] = delivered(
        jobs(),
        {.headers = R"({"traceparent":"old","tracestate":"o=1","tenant":7})", .trace = stateless});
    EXPECT_EQ(replaced, stateless);
    EXPECT_NE(headers.find("tenant"), std::string::npos) << headers;
}

TEST_P(PushedTraces, are_ignored_if_invalid_or_without_a_column) {
    EXPECT_EQ(delivered(jobs(), {.trace = {"00-nonsense", "a=1"}}).first, "{}");
    EXPECT_EQ(delivered(jobs({.headers = false}), {.trace = trace}).first, "{}");
}

TEST_P(PushedTraces, fill_a_header_column) {
    session().run("ALTER TABLE jobs ADD COLUMN traceparent varchar(55)");
    const auto described = jobs({.headers = false}).header_column("traceparent");
    EXPECT_EQ(delivered(described, {.trace = trace}).second, TraceContext{trace.traceparent});
    const auto explicit_value =
        delivered(described, {.columns = {{"traceparent", "mine"}}, .trace = trace});
    EXPECT_NE(explicit_value.first.find("mine"), std::string::npos);
}

}} // namespace rowq::test
