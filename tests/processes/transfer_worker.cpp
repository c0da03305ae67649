// transfer_worker URL N: runs jobs whose steps each write a number to a ledger, on a connection of its own. A
// payload is the number of steps. It kills itself at the Nth moment before or after a statement on that connection.
#include "support/step_session.hpp"

#include <rowq/json.hpp>
#include <rowq/rowq.hpp>
#include <rowq/workflow.hpp>

#include <csignal>
#include <iostream>

namespace rowq::test { namespace {

class DoomedSession final : public StepSession {
public:
    DoomedSession(const std::string& url, int moments)
        : StepSession(connect_to(url)), moments_left_(moments) {}

    bool execute(const std::string& sql) override {
        pass_moment();
        const bool has_row = StepSession::execute(sql);
        pass_moment();
        return has_row;
    }

private:
    void pass_moment() {
        if (--moments_left_ == 0) std::raise(SIGKILL);
    }
    int moments_left_;
};

void work(const std::string& url, int moments) {
    DoomedSession own(url, moments);
    Broker broker(url);
    const auto handler = [&](int steps, const Delivery& delivery) {
        for (int i = 0; i < steps; ++i) {
            const auto number = std::to_string(i);
            const auto write = [&] { own.execute("INSERT INTO ledger VALUES (" + number + ")"); };
            Workflow(delivery).step("write", own, write, {.key = number});
        }
    };
    broker.subscribe(standard_table({.claim = ClaimStrategy::lease}), "q", handler)
        .max_attempts(1'000)
        .drain();
    broker.run();
}

}} // namespace rowq::test

int main(int argc, char** argv) try {
    if (argc != 3) return 2;
    rowq::test::work(argv[1], std::stoi(argv[2]));
} catch (const std::exception& error) {
    std::cout << error.what() << std::endl;
    return 1;
}
