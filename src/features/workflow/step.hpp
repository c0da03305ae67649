// Runs a step: replays its outcome, or lets its caller make attempts and stores what comes of them.
#pragma once

#include "features/workflow/call.hpp"

namespace rowq::detail::workflow {

// Implements rowq::Step, whose comments apply.
class StepCall {
public:
    // Throws StepFailed if a failure is replayed.
    StepCall(
        std::shared_ptr<Run> run, Branch branch, std::string_view name, const StepOptions& options);
    ~StepCall();
    StepCall(const StepCall&) = delete;
    StepCall& operator=(const StepCall&) = delete;

    [[nodiscard]] Run& run() const noexcept { return *call_.run; }
    [[nodiscard]] std::optional<std::string> replayed_value();
    std::string finish(std::string value);
    [[nodiscard]] bool fail(const StepFailed& failure);

    // Makes all attempts with a function that may write in a transaction.
    std::string execute(const std::function<std::string(Tx&)>& body);

private:
    void begin_attempt();
    void check_size(const std::string& value) const;
    [[nodiscard]] std::string attempt(
        const std::function<std::string(Tx&)>& body, bool& is_in_body);
    [[nodiscard]] bool store_in(db::PooledTransaction& open, std::string value);

    const StepOptions options_;
    Call call_;
    bool is_running_ = false;
};

} // namespace rowq::detail::workflow
