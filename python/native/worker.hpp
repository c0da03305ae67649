// The broker of a worker that is embedded in a Python program. Knows nothing of Python.
//
// It reaches Python's threads over sockets, with the protocol of resident processes. So tasks run in the same way
// here and under `rowq-worker`, and leases and timeouts do not depend on the GIL.
#pragma once

#include "engine.hpp"
#include "handlers/resident/workers.hpp"

namespace rowq::python {

// Thread safe.
class Worker : public std::enable_shared_from_this<Worker> {
public:
    // Subscribes to what `config` describes, on the engine's table. Does not connect. Throws Error.
    Worker(std::shared_ptr<Engine> engine, const Config& config, bool drains);
    ~Worker() { abandon(); }
    Worker(const Worker&) = delete;
    Worker& operator=(const Worker&) = delete;

    void check() { broker_->check(); }
    // Starts the broker, and returns one socket for each worker. Throws Error.
    [[nodiscard]] std::vector<platform::Descriptor> start(std::size_t workers);
    // Waits until it has drained, or has stopped and all its tasks have ended. Then closes the sockets.
    void wait();
    void request_stop();
    // Gives back the running jobs, and stops the broker. Call it only if no task can go on.
    void abandon();
    // A test's broker claims nothing while it is suspended.
    void set_suspended(bool suspended);

    [[nodiscard]] bool is_stopping() const noexcept { return *is_stopping_; }
    const std::chrono::milliseconds grace;

private:
    void subscribe(
        const Config::Subscription& entry,
        const std::shared_ptr<handlers::resident::ClaimLimit>& limit, bool drains);
    void wait_while_suspended();

    const std::shared_ptr<Engine> engine_;
    const std::string start_line_;
    const std::shared_ptr<std::atomic<bool>> is_stopping_ = std::make_shared<std::atomic<bool>>();
    const std::shared_ptr<handlers::resident::Workers> workers_;

    std::mutex mutex_; // guards what follows
    std::condition_variable resumed_;
    bool is_suspended_ = false;
    std::vector<std::shared_ptr<handlers::resident::Worker>> connections_;

    const std::shared_ptr<Broker> broker_;
};

} // namespace rowq::python
