// The least that a consumer of the standard table can cost PostgreSQL. It is a yardstick, not a queue:
// it has no renewals, retries, notifications or heartbeats.
//
// Workers only run handlers. One thread sends one statement for all queues, which deletes the
// finished jobs, records them in the history, and claims new ones. Two rules decide the rest:
//
//   when       once per pace, or at once if a queue with a backlog is running low
//   how much   a job for each free worker and, under a backlog, as many as will end within one pace
//
// Like rowq, it checks fencing tokens, filters by kind, and reads each priority by itself.
#include "programs/program.hpp"

#include <fmt/ranges.h>
#include <libpq-fe.h>

#include <algorithm>
#include <array>
#include <condition_variable>
#include <deque>
#include <memory>
#include <mutex>
#include <utility>
#include <vector>

namespace rowq::bench { namespace {

constexpr Seconds pace{0.2};
constexpr double max_prefetch = 2'000;

// $1 and $2 are the ids and fencing tokens of the finished jobs. $3 and $4 are the queues, and how
// many jobs each asks for.
constexpr const char* exchange_statement = R"sql(
WITH acked AS (
    DELETE FROM rowq_jobs USING unnest($1::bigint[], $2::timestamptz[]) AS finished(job, token)
    WHERE id = job AND locked_until = token
    RETURNING *
), recorded AS (
    INSERT INTO rowq_history (ended_us, writer, attempt, table_name, job_id, outcome, queue, kind,
        worker, priority, run_us, wait_us, headers, payload, incarnation)
    SELECT date_part('epoch', now()) * 1e6, id, attempt, 'rowq_jobs', id, 'succeeded', queue, kind,
        'host:1234', priority, 1, 1, headers, convert_to(payload, 'UTF8'), created_at
    FROM acked
)
UPDATE rowq_jobs SET locked_until = now() + interval '30 s', attempt = attempt + 1
WHERE id = ANY(ARRAY(
    SELECT id FROM unnest($3::text[], $4::int[]) AS asked(name, wanted), LATERAL (
        WITH RECURSIVE levels(level) AS (
            (SELECT priority FROM rowq_jobs WHERE queue = name AND failed_at IS NULL
             ORDER BY priority LIMIT 1)
            UNION ALL
            SELECT (SELECT priority FROM rowq_jobs
                    WHERE queue = name AND failed_at IS NULL AND priority > level
                    ORDER BY priority LIMIT 1)
            FROM levels WHERE level IS NOT NULL)
        SELECT id FROM levels, LATERAL (
            SELECT id FROM rowq_jobs
            WHERE queue = name AND priority = level AND retry_after <= now() AND failed_at IS NULL
                AND (locked_until IS NULL OR locked_until <= now())
                AND (unique_slot > 0) IS NOT TRUE AND kind = 'work'
            ORDER BY retry_after, id LIMIT wanted FOR NO KEY UPDATE SKIP LOCKED) AS of_level
        LIMIT wanted) AS due))
RETURNING queue, id, locked_until, payload, attempt, kind, headers, created_at)sql";

struct Job {
    std::string queue, id, token, payload;
};

// The elements of the statement's four arrays.
struct Request {
    std::vector<std::string> ids, tokens, queues, counts;
};

class Database {
public:
    explicit Database(const std::string& url) : connection_(PQconnectdb(url.c_str()), PQfinish) {
        checked(PQexec(
            connection_.get(), "SET plan_cache_mode = force_generic_plan; SET jit = off;"
                               "SET enable_seqscan = off; SET enable_bitmapscan = off"));
        checked(PQprepare(connection_.get(), "exchange", exchange_statement, 0, nullptr));
    }

    std::vector<Job> exchange(const Request& request) {
        const auto array = [](const auto& all) {
            return fmt::format("{{{}}}", fmt::join(all, ","));
        };
        const std::array arrays{
            array(request.ids), array(request.tokens), array(request.queues),
            array(request.counts)};
        std::array<const char*, arrays.size()> values{};
        std::ranges::transform(arrays, values.begin(), [](const auto& one) { return one.c_str(); });
        const auto rows = checked(PQexecPrepared(
            connection_.get(), "exchange", values.size(), values.data(), nullptr, nullptr, 0));
        std::vector<Job> claimed;
        for (int row = 0; row < PQntuples(rows.get()); ++row) {
            const auto at = [&](int column) { return PQgetvalue(rows.get(), row, column); };
            claimed.push_back({at(0), at(1), at(2), at(3)});
        }
        return claimed;
    }

private:
    using Result = std::unique_ptr<PGresult, decltype(&PQclear)>;

    Result checked(PGresult* returned) {
        Result result(returned, PQclear);
        const auto status = PQresultStatus(returned);
        if (status == PGRES_TUPLES_OK || status == PGRES_COMMAND_OK) return result;
        throw std::runtime_error(PQerrorMessage(connection_.get()));
    }

    std::unique_ptr<PGconn, decltype(&PQfinish)> connection_;
};

struct Queue {
    int workers = 0;
    std::deque<Job> claimed = {}; // and not started
    std::condition_variable has_job = {};
    int running = 0;
    Seconds usual_run_time{1};
    bool has_backlog = false; // its last claim got all that it asked for
    int asked = 0;

    [[nodiscard]] int held() const { return running + static_cast<int>(claimed.size()); }
    [[nodiscard]] int prefetch() const {
        return has_backlog
                   ? static_cast<int>(std::min(max_prefetch, workers * pace / usual_run_time))
                   : 0;
    }
    [[nodiscard]] bool is_running_low() const {
        return has_backlog && held() <= (workers + prefetch()) / 2;
    }
};

class PlainLoop {
public:
    // The queues divide the workers among them.
    explicit PlainLoop(const Settings& settings)
        : database_(settings.url), handler_ms_(settings.number("handler_ms")) {
        const int queues = settings.number("queues", 1);
        for (int number = 0; number < queues; ++number)
            queues_[fmt::format("q{}", number)].workers =
                std::max(settings.number("workers") / queues, 1);
        for (auto& named : queues_) {
            for (int worker = 0; worker < named.second.workers; ++worker)
                workers_.emplace_back([this, &queue = named.second] { work(queue); });
        }
    }

    [[noreturn]] void run() {
        std::mt19937 random(std::random_device{}());
        std::uniform_real_distribution jitter(0.75, 1.25); // keeps the processes apart
        for (std::unique_lock lock(mutex_);;) {
            is_running_low_.wait_for(lock, pace * jitter(random), [&] {
                return std::ranges::any_of(
                    queues_, [](const auto& named) { return named.second.is_running_low(); });
            });
            const auto request = next_request();
            lock.unlock();
            auto claimed = database_.exchange(request);
            lock.lock();
            hand_out(std::move(claimed));
        }
    }

private:
    Request next_request() {
        auto request = std::exchange(finished_, {});
        for (auto& [name, queue] : queues_) {
            queue.asked = std::max(queue.workers + queue.prefetch() - queue.held(), 0);
            request.queues.push_back(name);
            request.counts.push_back(std::to_string(queue.asked));
        }
        return request;
    }

    void hand_out(std::vector<Job> claimed) {
        for (auto& [name, queue] : queues_) {
            if (queue.asked == 0) continue;
            queue.has_backlog = std::ranges::count(claimed, name, &Job::queue) == queue.asked;
        }
        for (auto& job : claimed) {
            auto& queue = queues_.at(job.queue);
            queue.claimed.push_back(std::move(job));
            queue.has_job.notify_one();
        }
    }

    [[noreturn]] void work(Queue& queue) {
        for (std::unique_lock lock(mutex_);;) {
            queue.has_job.wait(lock, [&] { return !queue.claimed.empty(); });
            auto job = std::move(queue.claimed.front());
            queue.claimed.pop_front();
            ++queue.running;
            lock.unlock();

            const auto start = std::chrono::steady_clock::now();
            handle(job.payload, handler_ms_);
            const Seconds run_time = std::chrono::steady_clock::now() - start;

            lock.lock();
            --queue.running;
            queue.usual_run_time += (run_time - queue.usual_run_time) / 4;
            finished_.ids.push_back(std::move(job.id));
            finished_.tokens.push_back(std::move(job.token));
            if (queue.is_running_low()) is_running_low_.notify_one();
        }
    }

    Database database_;
    const int handler_ms_;
    std::mutex mutex_; // guards the next two members
    std::map<std::string, Queue> queues_;
    Request finished_;
    std::condition_variable is_running_low_;
    std::vector<std::thread> workers_; // never joined: the harness ends the process
};

}} // namespace rowq::bench

int main(int argc, char** argv) {
    using namespace rowq::bench;
    return run(argc, argv, [](const Settings& settings) {
        PlainLoop loop(settings);
        note_ready();
        loop.run();
    });
}
