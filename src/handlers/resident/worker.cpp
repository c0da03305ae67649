#include "handlers/resident/worker.hpp"

#include <fmt/format.h>

#include <csignal>

namespace rowq::handlers::resident {

Hello Hello::read(const Json& message) try {
    if (message.at("type") != "hello") throw ProtocolError(R"(the first message must be "hello")");
    const Members members(message);
    if (members.integer("version") != protocol_version)
        throw ProtocolError(fmt::format(
            R"(this rowq speaks version {0} of the protocol, so "hello" needs "version": {0})",
            protocol_version));
    const auto read_set = [&](const char* name) {
        const auto all = members.texts(name);
        return std::set(all.begin(), all.end());
    };
    Hello hello{.notified_kinds = read_set("notify")};
    if (members.has("kinds")) hello.kinds = read_set("kinds");
    if (hello.kinds && hello.kinds->empty()) Members::reject("kinds", "left out, or name a kind");
    const auto signal = members.integer("stop_signal").value_or(0);
    if (signal < 0 || signal >= NSIG) Members::reject("stop_signal", "the number of a signal");
    hello.stop_signal = static_cast<int>(signal);
    return hello;
} catch (const Error& error) {
    throw ProtocolError(error.text());
}

void Worker::expel(const ProtocolError& error) {
    channel.try_send({{"type", "error"}, {"code", "protocol"}, {"message", error.what()}});
    process->kill(fmt::format("it has broken the protocol: {}", error.what()));
    channel.interrupt();
}

} // namespace rowq::handlers::resident
