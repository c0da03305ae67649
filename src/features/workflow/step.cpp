#include "features/workflow/step.hpp"

#include "engine/claim/file_lock/file_lock_claims.hpp"
#include "engine/consume/job_policy.hpp"
#include "storage/db/conflict_retry.hpp"

#include <fmt/format.h>

namespace rowq::detail::workflow {

namespace {

StepOptions checked_step_options(
    const Run& run, std::string_view name, const StepOptions& options) {
    run.store.check_name("a step", name);
    if (options.max_attempts < 1) run.store.reject("a step's max_attempts must be at least 1");
    for (const auto delay : {options.backoff, options.max_backoff})
        run.store.check_duration("a step's backoff", delay);
    if (options.max_attempts > 1) require_waiting(run);
    return options;
}

// Only a hash is stored, because arguments may be large or secret.
Journal::Arguments arguments_of(const StepOptions& options) {
    if (options.arguments.empty()) return {};
    return {
        fmt::format("{:x}", claim::lock_number({options.arguments})),
        options.arguments_are_inferred};
}

std::string encode_failure(const StepFailed& failure) {
    return as_field(shortened(failure.what(), StepFailed::max_bytes)) +
           as_field(shortened(failure.type(), StepFailed::max_bytes)) +
           failure.data().substr(0, StepFailed::max_bytes);
}

// Each further attempt of the job would replay a handled failure again.
StepFailed replayed_failure(const Record& record, const std::string& job) {
    const auto value = record.value.value_or("");
    std::string_view fields = value;
    const auto message = take_field(fields), type = take_field(fields);
    if (record.state != Record::State::handled)
        return {JobFailure(message), type, std::string(fields)};
    const auto hint = fmt::format(
        "the job has gone on after this failure of step \"{}\", so the step is not tried again. To try it "
        "again, use \"rowq redrive {} --from-step {}\"",
        record.name.name, job, shell_word(record.name.label()));
    return {JobFailure(message, dead_letter(), hint), type, std::string(fields)};
}

StepFailed failure_from_current_exception() try { throw; } catch (const StepFailed& failure) {
    return failure;
} catch (const JobFailure& failure) {
    return {failure, typeid(failure).name(), "", std::current_exception()};
} catch (const std::exception& error) {
    return {JobFailure(error.what()), typeid(error).name(), "", std::current_exception()};
} catch (...) {
    return {JobFailure("the step threw an exception that is not a std::exception"), ""};
}

} // namespace

StepCall::StepCall(
    std::shared_ptr<Run> run, Branch branch, std::string_view name, const StepOptions& options)
    : options_(checked_step_options(*run, name, options)),
      call_(std::move(run), std::move(branch), StepName::Type::step, name, arguments_of(options)) {
    if (!call_.is_replay()) {
        begin_attempt();
    } else if (call_.record.state != Record::State::done) {
        throw replayed_failure(call_.record, call_.run->key);
    }
}

// The handler may go on without the step, as after a timeout of its own. Then a replay must not run it either.
StepCall::~StepCall() {
    if (!is_running_ || run().halted_by()) return;
    call_.fail(encode_failure({JobFailure("the step was abandoned before it ended"), ""}));
}

std::optional<std::string> StepCall::replayed_value() {
    if (!call_.is_replay()) return std::nullopt;
    return std::move(call_.record.value).value_or("");
}

void StepCall::begin_attempt() {
    if (call_.record.failed_attempts > 0) call_.sleep_until(call_.record.retry_at);
    call_.begin();
    is_running_ = true;
}

// Another attempt would produce the same value.
void StepCall::check_size(const std::string& value) const {
    if (value.size() <= max_value_bytes) return;
    run().recorder.kill_job(
        too_large(fmt::format("the value of step \"{}\"", call_.record.name.name), value.size()));
}

std::string StepCall::finish(std::string value) {
    is_running_ = false;
    check_size(value);
    call_.succeed(std::move(value));
    return std::move(call_.record.value).value_or("");
}

// A step that fails while its job has to stop has probably only obeyed the stop token. A handler must not
// compensate for that.
bool StepCall::fail(const StepFailed& failure) {
    run().recorder.check_stop();
    auto& record = call_.record;
    const auto chosen = failure.outcome().value_or(retry());
    if (!consume::is_retry(chosen) || record.failed_attempts >= options_.max_attempts - 1) {
        is_running_ = false;
        call_.fail(encode_failure(failure));
        return false;
    }
    ++record.failed_attempts;
    const Backoff backoff{options_.backoff, std::max(options_.backoff, options_.max_backoff)};
    const std::chrono::microseconds delay =
        chosen == retry() ? backoff.delay(record.failed_attempts, call_.store.timeline().jitter())
                          : chosen.delay();
    record.retry_at = call_.store.now() + std::min<std::chrono::microseconds>(delay, max_duration);
    record.value = encode_failure(failure);
    run().recorder.store(record);
    begin_attempt();
    return true;
}

std::string StepCall::execute(const std::function<std::string(Tx&)>& body) {
    if (auto value = replayed_value()) return std::move(*value);
    for (;;) {
        bool is_in_body = false;
        std::optional<StepFailed> failure;
        try {
            return db::retry_on_conflict(nullptr, [&] { return attempt(body, is_in_body); });
        } catch (...) {
            if (!is_in_body) run().recorder.halt(std::current_exception());
            failure = failure_from_current_exception();
        }
        if (!fail(*failure)) throw StepFailed(*failure);
    }
}

std::string StepCall::attempt(const std::function<std::string(Tx&)>& body, bool& is_in_body) {
    const auto database = call_.store.database();
    std::shared_ptr<void> reservation;
    std::unique_ptr<db::PooledTransaction> open; // rolls back unless committed
    const auto writes = std::make_shared<db::HandlerTransaction>([&]() -> db::Connection& {
        reservation = run().context->reserve_connection();
        open = database->open_transaction({.isolation = call_.store.described().isolation()});
        return open->session();
    });
    is_in_body = true;
    auto value = [&] {
        const std::shared_ptr<void> leave(nullptr, [&, outer = Run::in_step](void*) {
            Run::in_step = outer;
            writes->close();
        });
        Run::in_step = &run();
        auto tx = Access::make<Tx>(writes);
        return body(tx);
    }();
    writes->check_committable();
    is_in_body = false;
    if (!open) return finish(std::move(value));

    check_size(value);
    const bool is_first = store_in(*open, value);
    is_running_ = false;
    open.reset();
    if (!is_first) return run().recorder.first_value(call_.record).value_or("");
    run().recorder.stored(call_.record);
    writes->committed();
    return value;
}

// Commits, unless another worker has stored the step. The step's row is inserted last, so that a frozen worker
// does not hold up its successor. If the job's row is still unfinished after that, retention cannot have deleted
// an earlier row of the step, and so the writes commit exactly once.
bool StepCall::store_in(db::PooledTransaction& open, std::string value) {
    auto& store = call_.store;
    const auto& sql = store.statements();
    auto record = call_.record; // stays as it is if a conflict leads to another try
    record.state = Record::State::done;
    record.value = std::move(value);
    auto last = run().recorder.statements_to_store(record);
    const auto insert = last.size() - 1;
    const bool has_snapshot = !sql.table().dialect.capabilities().single_writer &&
                              store.described().isolation() > Isolation::read_committed;
    if (!has_snapshot) last.push_back(store.bound(sql.select_jobs({&run().id, 1})));
    const auto results = open.session().run(
        claim::effect_calls(last), {.limits = {.idle = db::default_idle_timeout}});
    const bool is_first = results[insert].affected > 0;
    if (is_first) {
        const auto rows =
            has_snapshot ? Reader(store).jobs({run().key}) : store.read_jobs(results.back());
        if (rows.empty() || rows.begin()->second.state == lifecycle::State::done ||
            rows.begin()->second.incarnation != record.name.incarnation)
            run().recorder.reject_ended();
        open.commit();
    }
    call_.record = std::move(record);
    return is_first;
}

} // namespace rowq::detail::workflow
