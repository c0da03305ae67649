// Runs rowq's blocking calls on behalf of an event loop.
#pragma once

#include <rowq/detail/api.hpp>

#include <functional>
#include <memory>

namespace rowq::detail {

// Starts threads on demand, up to a limit. Further calls wait in the order of their arrival. Thread safe.
class ROWQ_API BlockingCalls {
public:
    BlockingCalls();
    ~BlockingCalls(); // discards the calls that wait, and waits for the others
    BlockingCalls(const BlockingCalls&) = delete;
    BlockingCalls& operator=(const BlockingCalls&) = delete;

    // `call` must not throw. Throws std::system_error if it needs a thread and gets none.
    void run(std::function<void()> call);

private:
    struct State;
    std::unique_ptr<State> state_;
};

} // namespace rowq::detail
