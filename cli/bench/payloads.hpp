// The payloads of `rowq bench`: the time of the push, followed by filler.
#pragma once

#include "bench/statistics.hpp"

#include <chrono>
#include <random>
#include <string>
#include <string_view>

namespace rowq::cli::bench {

inline constexpr std::size_t min_payload_size = 20; // the digits of any time

// Random letters, so that the database cannot compress the payload.
[[nodiscard]] inline std::string random_payload(std::size_t size) {
    std::minstd_rand random(std::random_device{}());
    std::string payload(size, ' ');
    for (char& letter : payload) letter = static_cast<char>('a' + random() % 26);
    return payload;
}

// Overwrites the beginning of a payload of at least min_payload_size bytes.
inline void write_push_time(std::string& payload, std::chrono::steady_clock::time_point now) {
    auto digits = std::to_string(now.time_since_epoch().count());
    digits.resize(min_payload_size, ' ');
    payload.replace(0, digits.size(), digits);
}

[[nodiscard]] inline Seconds age_of(
    std::string_view payload, std::chrono::steady_clock::time_point now) {
    const auto ticks = std::stoll(std::string(payload.substr(0, min_payload_size)));
    return now.time_since_epoch() - std::chrono::steady_clock::duration(ticks);
}

} // namespace rowq::cli::bench
