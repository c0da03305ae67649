// Lets a step commit on a test's own session.
#pragma once

#include "support/databases.hpp"

#include <rowq/step.hpp>

namespace rowq::test {

class StepSession : public StepConnection {
public:
    explicit StepSession(std::unique_ptr<Session> session) : session_(std::move(session)) {}

    [[nodiscard]] bool in_transaction() override { return is_open_; }
    bool execute(const std::string& sql) override {
        if (sql == "BEGIN" || sql == "COMMIT" || sql == "ROLLBACK") is_open_ = sql == "BEGIN";
        return !session_->rows(sql).empty();
    }

private:
    std::unique_ptr<Session> session_;
    bool is_open_ = false;
};

} // namespace rowq::test
