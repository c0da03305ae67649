// Messages of resident processes: any bytes give a message or a typed error, however reads split them.
#include "fuzz.hpp"
#include "handlers/resident/dispatcher.hpp"
#include "handlers/resident/worker.hpp"

#include <sys/socket.h>

#include <array>

namespace rowq::test {

namespace {

using namespace handlers::resident;

void read_members(const Json& message) {
    const Members members(message);
    const auto attempt = [](const auto& read) {
        try {
            static_cast<void>(read());
        } catch (const Error& error) {
            require(error.code() == ErrorCode::invalid_config, "a bad member is a typed error");
        } catch (const ProtocolError&) {
            return;
        }
    };
    attempt([&] { return Hello::read(message); });
    attempt([&] { return read_outcome(members); });
    for (const auto& member : message.items()) {
        const auto& name = member.key();
        attempt([&] { return members.bytes(name.substr(0, name.find("_base64"))); });
        attempt([&] { return members.integer(name); });
        attempt([&] { return members.duration(name); });
        attempt([&] { return members.texts(name); });
        attempt([&] { return members.objects(name); });
        attempt([&] { return members.named_texts(name); });
    }
}

// Returns the messages up to the first error.
std::vector<Json> received_in_parts(std::string_view input, std::size_t part_size) {
    std::array<int, 2> ends{};
    require(socketpair(AF_UNIX, SOCK_STREAM, 0, ends.data()) == 0, "there are descriptors");
    const platform::Descriptor client(ends[0]);
    Channel channel(platform::Descriptor{ends[1]}, 1'000);
    std::vector<Json> messages;
    try {
        for (std::size_t at = 0; at < input.size(); at += part_size) {
            const auto part = input.substr(at, part_size);
            require(write(client.get(), part.data(), part.size()) > 0, "the socket has room");
            while (auto message = channel.receive({})) messages.push_back(std::move(*message));
        }
    } catch (const ProtocolError&) {
        messages.emplace_back("error");
    }
    return messages;
}

} // namespace

void fuzz(std::string_view input) {
    const auto messages = received_in_parts(input, 4'096);
    require(messages == received_in_parts(input, 7), "reads may split a message anywhere");
    for (const auto& message : messages) {
        if (message.is_object()) read_members(message);
    }
    Json carrier{{"type", "reply"}};
    put_bytes(carrier, "value", input);
    require(Members(parse_message(carrier.dump())).bytes("value") == input, "any bytes survive");
}

} // namespace rowq::test
