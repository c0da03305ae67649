// Validation of W3C trace contexts.
#include <rowq/trace_context.hpp>

#include <gtest/gtest.h>

#include <string>

namespace rowq::test { namespace {

const std::string valid_traceparent = "00-0af7651916cd43dd8448eb211c80319c-b7ad6b7169203331-01";

std::string kept_tracestate(const std::string& state) {
    const auto context = TraceContext{valid_traceparent, state}.sanitized();
    EXPECT_EQ(context.traceparent, valid_traceparent);
    return context.tracestate;
}

TEST(TraceContexts, accept_valid_and_future_traceparents) {
    EXPECT_EQ(
        TraceContext{" " + valid_traceparent + "\t"}.sanitized().traceparent, valid_traceparent);
    EXPECT_EQ(TraceContext{valid_traceparent}.trace_id(), "0af7651916cd43dd8448eb211c80319c");
    const TraceContext future{"cc" + valid_traceparent.substr(2) + "-more"};
    EXPECT_EQ(future.sanitized(), future);
}

TEST(TraceContexts, drop_everything_with_an_invalid_traceparent) {
    const auto changed = [](std::size_t at, const std::string& text) {
        return std::string(valid_traceparent).replace(at, text.size(), text);
    };
    for (const auto& parent :
         {std::string(), valid_traceparent.substr(1), valid_traceparent + "-more", changed(0, "ff"),
          changed(0, "cc") + "x", changed(0, "cc") + "-\n", changed(2, "_"), changed(4, "A"),
          changed(3, std::string(32, '0')), changed(36, std::string(16, '0')), changed(54, "g")}) {
        const TraceContext context{parent, "a=1"};
        EXPECT_EQ(context.sanitized(), TraceContext()) << parent;
        EXPECT_EQ(context.trace_id(), "");
    }
}

TEST(TraceContexts, keep_the_traceparent_with_an_invalid_tracestate) {
    EXPECT_EQ(kept_tracestate(" a=1 ,, t@v=x y,"), "a=1,t@v=x y");
    for (const char* state :
         {"a", "a=", "=1", "A=1", "_a=1", "a=1=2", "a=1,b", "a=\n", "a=\xc3\xa9"})
        EXPECT_EQ(kept_tracestate(state), "") << state;
    std::string many = "k=1";
    for (int i = 1; i < 32; ++i) many += ",k" + std::to_string(i) + "=1";
    EXPECT_EQ(kept_tracestate(many), many);
    EXPECT_EQ(kept_tracestate(many + ",z=1"), "");
}

TEST(TraceContexts, shorten_a_tracestate_by_whole_entries) {
    const auto entry = [](char key, std::size_t size) {
        return key + ("=" + std::string(size, 'x'));
    };
    EXPECT_EQ(kept_tracestate(entry('a', 256) + ",b=1," + entry('c', 256)), "b=1");
    const auto four =
        entry('a', 120) + "," + entry('b', 120) + "," + entry('c', 120) + "," + entry('d', 120);
    EXPECT_EQ(kept_tracestate(four + "," + entry('e', 120)), four);
}

TEST(TraceContexts, are_read_only_from_top_level_strings) {
    const auto member = "\"traceparent\": \"" + valid_traceparent + "\"";
    EXPECT_EQ(
        TraceContext::from_headers("{" + member + R"(, "tracestate": "a=\"1\""})"),
        (TraceContext{valid_traceparent, "a=\"1\""}));
    for (const auto& headers :
         {"{\"x\": {" + member + "}}", "{" + member, std::string(R"({"traceparent": 7})")})
        EXPECT_EQ(TraceContext::from_headers(headers), TraceContext()) << headers;
}

}} // namespace rowq::test
