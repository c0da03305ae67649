// Whatever deletes or expires goes by the database's clock, because a single host with a wrong clock would
// otherwise delete the data of all. Asking each time would cost a round trip, so rowq keeps an estimate.
// query/server_clock.hpp has the functions that ask.
#pragma once

#include <rowq/clock.hpp>

#include <atomic>
#include <chrono>

namespace rowq::detail::db {

// The server's time, as an offset from this host's time since boot, which no one can set. It starts at the
// host's wall time, and changes only when an answer of the server contradicts it. Thread safe.
class ServerTime final : public Clock {
public:
    using Duration = std::chrono::nanoseconds;

    ServerTime();
    [[nodiscard]] Timestamp now() const override;

    // The server's clock has shown `time` between a question and its answer. Returns how far the estimate has moved.
    Duration observe(Timestamp time, Duration since_question, Duration since_answer);
    // False before the first answer, and if the host's clocks may have drifted or stood still since the last.
    [[nodiscard]] bool is_confirmed() const;

private:
    std::atomic<Timestamp> boot_; // this host's boot time on the server's clock
    std::atomic<Timestamp> confirmed_at_{}, confirmed_at_on_host_{};
};

} // namespace rowq::detail::db
