// Pushes jobs at a steady pace, through the same failovers as the workers.
#pragma once

#include "support/history.hpp"

#include <string>
#include <thread>

namespace rowq::test::clusters {

// Pushes four jobs a second to the table `jobs`, and logs each committed one as "pushed". A failed
// push is not repeated, because it may have committed.
class Feeder {
public:
    // The jobs take turns among `keys` values of the account column.
    Feeder(const std::string& url, const std::string& history_file, int keys);

    void stop();

    // Logs the jobs that ran although their push had failed.
    void log_unconfirmed(const History& history);

private:
    void feed(const std::string& url, const std::stop_token& stop);
    [[nodiscard]] std::string key_of(long long id) const { return std::to_string(id % keys_); }

    HistoryWriter log_;
    int keys_;
    std::jthread thread_;
};

} // namespace rowq::test::clusters
