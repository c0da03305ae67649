// The writer's session in another thread's hands: a job whose work is that thread's.
#include "db/sqlite/writer.hpp"

#include <rowq/error.hpp>

#include <memory>
#include <semaphore>
#include <thread>

namespace rowq::detail::db {

class SqliteWriter::Lent final : public Loan {
public:
    Lent(SqliteWriter& writer, const void* owner, SqliteLimits limits, const End& end)
        : writer_(writer) {
        Job& job = desk_->job;
        job.owner = owner;
        job.writes = job.lends = true;
        job.limits = limits;
        job.end = &end;
        job.work = [&writer, desk = desk_.get()](SqliteConnection& session) {
            return desk->lend(writer, session);
        };
        writer_.post({desk_, &job});
        job.answered.wait(0);
        if (job.answered == Job::done) std::rethrow_exception(job.error);
        writer_.borrower_ = std::this_thread::get_id();
    }
    ~Lent() override {
        if (!returned_) give_back(false);
    }

    Connection& session() override { return *desk_->session; }

    void commit() override {
        give_back(true);
        desk_->job.answered.wait(Job::lent);
        if (desk_->job.error != nullptr) std::rethrow_exception(desk_->job.error);
    }

private:
    struct Desk {
        // On the writer's thread. Asked a second time where SQLite has undone the whole transaction: what was written is gone.
        Results lend(SqliteWriter& writer, SqliteConnection& writers) {
            if (session != nullptr) {
                Error::Details details;
                details.retryable = true;
                details.cause = ErrorCause::conflict;
                throw Error(
                    ErrorCode::database,
                    "SQLite undid the transaction together with others that failed", details);
            }
            session = &writers;
            session->lend(true);
            writer.lent_until_ = clock::time_point::max();
            job.answered = Job::lent;
            job.answered.notify_one();
            while (!back.try_acquire_for(between_looks)) writer.answer_while_lent();
            writer.lent_until_ = clock::now();
            session->lend(false);
            if (!keeps) throw Error(ErrorCode::database, "undone by its borrower");
            return {};
        }

        Job job;
        SqliteConnection* session = nullptr;
        bool keeps = false; // what was written; set before it is back
        std::binary_semaphore back{0};
    };

    void give_back(bool keeps) {
        returned_ = true;
        writer_.borrower_ = std::thread::id{};
        desk_->keeps = keeps;
        desk_->back.release();
    }

    SqliteWriter& writer_;
    std::shared_ptr<Desk> desk_ =
        std::make_shared<Desk>(); // the writer's, too, until it is done with the job
    bool returned_ = false;
};

std::unique_ptr<Loan> SqliteWriter::lend(const void* owner, SqliteLimits limits, const End& end) {
    return std::make_unique<Lent>(*this, owner, limits, end);
}

} // namespace rowq::detail::db
