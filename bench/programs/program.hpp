// What the C++ programs of the benchmarks share: their settings, and the notes by which the harness
// counts their jobs. bench/README.md describes both.
#pragma once

#include <fcntl.h>
#include <fmt/format.h>
#include <unistd.h>

#include <atomic>
#include <chrono>
#include <cstdlib>
#include <map>
#include <random>
#include <span>
#include <stdexcept>
#include <string>
#include <string_view>
#include <thread>

namespace rowq::bench {

using Seconds = std::chrono::duration<double>;

// The command line: ACTION URL [NAME=VALUE..].
class Settings {
public:
    explicit Settings(std::span<char*> words) {
        if (words.size() < 3) throw std::runtime_error("usage: ACTION URL [NAME=VALUE..]");
        action = words[1];
        url = words[2];
        for (const std::string word : words.subspan(3))
            values_[word.substr(0, word.find('='))] = word.substr(word.find('=') + 1);
    }

    [[nodiscard]] std::string text(const std::string& name) const {
        return values_.contains(name) ? values_.at(name) : "";
    }
    [[nodiscard]] int number(const std::string& name, int otherwise = 0) const {
        return values_.contains(name) ? std::stoi(values_.at(name)) : otherwise;
    }

    std::string action, url;

private:
    std::map<std::string, std::string> values_;
};

// Seconds since 1970, which all languages can read.
inline double wall_time() {
    return Seconds(std::chrono::system_clock::now().time_since_epoch()).count();
}

inline void write_note(std::string_view line) {
    static const char* const path = std::getenv("BENCH_NOTES");
    static const int file = path != nullptr ? ::open(path, O_WRONLY | O_APPEND) : STDOUT_FILENO;
    if (::write(file, line.data(), line.size()) < 0)
        throw std::runtime_error("cannot write a note");
}

inline void note_ready() { write_note(fmt::format("{:.6f} 0\n", wall_time())); }

// Writes at most one note in 10 ms, because a write for each job would lower the peak. Thread safe.
inline void count_jobs(long jobs = 1) {
    static std::atomic<long> unnoted = 0;
    static std::atomic<double> noted_at = 0;
    unnoted += jobs;
    const double now = wall_time();
    if (now < noted_at + 0.01) return;
    noted_at = now;
    if (const long count = unnoted.exchange(0)) write_note(fmt::format("{:.6f} {}\n", now, count));
}

// A member for the payloads, with `bytes` of text that a database cannot compress.
inline std::string padding(int bytes) {
    constexpr std::string_view letters =
        "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/";
    std::mt19937 random(std::random_device{}());
    std::string text;
    while (std::ssize(text) < bytes) text += letters[random() % letters.size()];
    return bytes == 0 ? "" : fmt::format(R"(, "text": "{}")", text);
}

inline std::string new_payload(std::string_view padding) {
    return fmt::format(R"({{"pushed": {:.6f}{}}})", wall_time(), padding);
}

// The handler. Unless `mean_ms` is 0, it notes the job's wait, and sleeps for 0.5 to 1.5 times that mean.
inline void handle(std::string_view payload, int mean_ms, bool notes_wait = true) {
    if (mean_ms == 0) return count_jobs();
    const double now = wall_time();
    const double pushed = std::stod(std::string(payload.substr(payload.find(':') + 1)));
    write_note(
        notes_wait ? fmt::format("{:.6f} 1 {:.3f}\n", now, 1000 * (now - pushed))
                   : fmt::format("{:.6f} 1\n", now));
    thread_local std::minstd_rand random(std::random_device{}());
    const double factor = std::uniform_real_distribution(0.5, 1.5)(random);
    std::this_thread::sleep_for(Seconds(factor * mean_ms / 1000));
}

// The main function of a program.
inline int run(int argc, char** argv, void (*program)(const Settings&)) try {
    program(Settings({argv, static_cast<std::size_t>(argc)}));
    return 0;
} catch (const std::exception& error) {
    fmt::print(stderr, "{}: {}\n", argv[0], error.what());
    return 1;
}

} // namespace rowq::bench
