// rowq._native: converts between Python and C++. python/rowq/_native.pyi describes it.
#include "worker.hpp"

#include <rowq/internal/checks.hpp>
#include <rowq/internal/database.hpp>
#include <rowq/internal/text.hpp>
#include <rowq/json.hpp>
#include <rowq/native/sqlite.hpp>
#include <rowq/schedule.hpp>
#include <rowq/version.hpp>

#include <fcntl.h>
#include <nanobind/nanobind.h>
#include <nanobind/stl/map.h>
#include <nanobind/stl/optional.h>
#include <nanobind/stl/pair.h>
#include <nanobind/stl/shared_ptr.h>
#include <nanobind/stl/string.h>
#include <nanobind/stl/string_view.h>
#include <nanobind/stl/variant.h>
#include <nanobind/stl/vector.h>
#include <sqlite3.h>

namespace nb = nanobind;

// An id is an int or a str.
template <>
struct nanobind::detail::type_caster<rowq::Id> {
    using Either = std::variant<std::int64_t, std::string>;
    NB_TYPE_CASTER(rowq::Id, const_name("int | str"))

    bool from_python(handle source, std::uint8_t flags, cleanup_list* cleanup) noexcept {
        make_caster<Either> either;
        if (!either.from_python(source, flags, cleanup)) return false;
        value = std::visit(
            [](auto& one) { return rowq::Id(std::move(one)); }, static_cast<Either&>(either));
        return true;
    }
    static handle from_cpp(const rowq::Id& id, rv_policy policy, cleanup_list* cleanup) noexcept {
        return make_caster<Either>::from_cpp(
            id.is_integer() ? Either(id.integer()) : Either(to_string(id)), policy, cleanup);
    }
};

namespace rowq::python { namespace {

using Text = const std::string&;
using Microseconds = std::chrono::microseconds;
using Milliseconds = std::chrono::milliseconds;
using Steady = std::chrono::steady_clock;

// While it exits, Python before 3.14 ends each daemon thread that asks for the GIL by unwinding its
// stack, which would abort the process in C++. Such a thread stays here instead.
[[gnu::noinline]] void surviving_exit(const std::function<void()>& enter_python) {
    struct Trap {
        bool armed = true;
        ~Trap() {
            while (armed) pause();
        }
    } trap;
    enter_python();
    trap.armed = false;
}

class WithoutGil {
public:
    WithoutGil() = default;
    ~WithoutGil() { acquire(); }
    WithoutGil(const WithoutGil&) = delete;
    WithoutGil& operator=(const WithoutGil&) = delete;

    // Takes the GIL back for one call.
    void call_python(const std::function<void()>& call) {
        std::exception_ptr thrown;
        acquire();
        try {
            call();
        } catch (const std::exception&) {
            thrown = std::current_exception();
        }
        thread_ = PyEval_SaveThread();
        if (thrown) std::rethrow_exception(thrown);
    }

private:
    void acquire() const {
        surviving_exit([this] { PyEval_RestoreThread(thread_); });
    }
    PyThreadState* thread_ = PyEval_SaveThread();
};
using Waits = nb::call_guard<WithoutGil>;

template <class Call>
auto waiting(const Call& call) {
    const WithoutGil released;
    return call();
}

// A forked child must not destroy what its parent's threads were using.
template <class T, class... Arguments>
std::shared_ptr<T> make_for_process(Arguments&&... arguments) {
    const WithoutGil released;
    return {new T(std::forward<Arguments>(arguments)...), [process = getpid()](T* made) {
                if (getpid() == process) delete made;
            }};
}

// For text from the database, which need not be UTF-8.
nb::object to_str(std::string_view text) {
    return nb::steal(PyUnicode_DecodeUTF8(text.data(), std::ssize(text), "replace"));
}
nb::object to_bytes(const std::optional<std::string>& value) {
    return value ? nb::bytes(value->data(), value->size()) : nb::none();
}
std::optional<std::int64_t> to_number(std::optional<Timestamp> time) {
    return time ? std::optional(time->time_since_epoch().count()) : std::nullopt;
}
std::optional<std::int64_t> to_number(std::optional<Microseconds> duration) {
    return duration ? std::optional(duration->count()) : std::nullopt;
}
nb::object to_python(const RunRecord& run) {
    nb::dict to;
    to["job"] = run.job;
    to["queue"] = to_str(run.queue);
    to["kind"] = to_str(run.kind);
    to["partition_key"] = run.partition_key ? to_str(*run.partition_key) : nb::none();
    to["unique_key"] = run.unique_key ? to_str(*run.unique_key) : nb::none();
    to["priority"] = run.priority;
    to["attempt"] = run.attempt;
    to["outcome"] = to_string(run.outcome);
    to["worker"] = to_str(run.worker);
    to["started_at"] = to_number(run.started_at());
    to["ended_at"] = to_number(run.ended_at);
    to["wait_time"] = to_number(run.wait_time);
    to["run_time"] = to_number(run.run_time);
    to["error"] = to_str(run.error);
    to["log"] = to_str(run.log);
    to["arguments"] = to_bytes(run.payload);
    to["headers"] = to_bytes(run.headers);
    to["payload_truncated"] = run.payload_truncated;
    return to;
}
nb::object to_python(const JobResult& one) {
    return nb::make_tuple(
        one.id, to_string(one.state), to_bytes(one.value), to_str(one.error),
        to_number(one.ended_at));
}
nb::object to_python(const JobGroupStatus& one) {
    return nb::make_tuple(one.closed, one.cancelled, one.pending, one.done, one.failed);
}
nb::object to_python(const PushResult& one) {
    return nb::make_tuple(one.id, to_string(one.outcome));
}
nb::object to_python(const RecordedFailure& one) {
    return nb::make_tuple(to_str(one.message), to_str(one.worker));
}
nb::object to_python(const LogBuffer::Line& one) {
    return nb::make_tuple(
        10 * (static_cast<int>(one.level) + 1), to_str(printable(one.message)),
        to_str(one.event_json));
}
template <class T>
nb::object to_python(const std::vector<T>& all) {
    nb::list list;
    for (const auto& one : all) list.append(to_python(one));
    return list;
}

// Reads the members of a dict. Durations and times are integers, in microseconds.
class Fields {
public:
    explicit Fields(nb::handle dict) : dict_(nb::cast<nb::dict>(dict)) {}

    template <class T>
    [[nodiscard]] std::optional<T> find(const char* name) const {
        const nb::handle member = PyDict_GetItemString(dict_.ptr(), name);
        if (!member.is_valid() || member.is_none()) return std::nullopt;
        if constexpr (std::derived_from<T, Timestamp>)
            return Timestamp(find<Microseconds>(name).value());
        else if constexpr (std::is_same_v<T, Duration>)
            return find<Microseconds>(name);
        else if constexpr (requires { T::zero(); })
            return std::chrono::ceil<T>(Microseconds(find<std::int64_t>(name).value()));
        else if constexpr (std::is_same_v<T, StringField>)
            return find<std::string>(name);
        else if (T value; nb::try_cast(member, value))
            return value;
        throw Error(
            ErrorCode::invalid_config,
            std::string(name) + " has the wrong type, or is out of range");
    }
    // These leave `target` as it is if the member is missing or None.
    template <class T>
    const Fields& operator()(const char* name, T& target) const {
        if (auto value = find<T>(name)) target = std::move(*value);
        return *this;
    }
    template <class T>
    const Fields& operator()(const char* name, std::optional<T>& target) const {
        target = find<T>(name);
        return *this;
    }

private:
    nb::dict dict_;
};

Push read_push(const nb::list& jobs) {
    Push push;
    for (const auto item : jobs) {
        const Fields read(item);
        check_payload_size(nb::len(nb::object(item["payload"]))); // before the text is copied
        auto& [payload, options] = push.emplace_back();
        read("payload", payload)("queue", options.queue)("kind", options.kind)(
            "priority", options.priority);
        read("delay", options.delay)("due_at", options.due_at);
        if (const auto key = read.find<Id>("partition_key"))
            options.partition_key = to_string(*key);
        read("keep_result", options.keep_result)("job_group", options.job_group)(
            "after", options.after);
        read("after_job_group", options.after_job_group)("run_anyway", options.run_anyway)(
            "expires", options.expires);
        if (const auto headers = read.find<std::string>("headers")) options.headers = *headers;
        read("unique_key", options.unique_key);
        if (!options.unique_key) continue;
        read("unique_window", options.unique_window);
        const auto rule = read.find<std::string>("on_conflict");
        options.on_conflict = rule == "replace"  ? OnConflict::replace
                              : rule == "follow" ? OnConflict::follow
                                                 : OnConflict::keep;
    }
    return push;
}

Schedule read_schedule(nb::handle dict) {
    const Fields read(dict);
    Schedule to;
    read("name", to.name)("cron", to.cron)("time_zone", to.time_zone)("every", to.every);
    read("queue", to.queue)("kind", to.kind)("payload", to.payload)("priority", to.priority);
    read("expires", to.expires);
    read("partition_key", to.partition_key);
    if (const auto headers = read.find<std::map<std::string, std::string>>("headers"))
        to.headers = *headers;
    to.missed = parse_missed_runs(read.find<std::string>("missed").value()).value();
    to.overlap = parse_overlap(read.find<std::string>("overlap").value()).value();
    return to;
}

OptionValues read_options(nb::handle dict) {
    OptionValues values;
    for (const auto [name, given] : nb::cast<nb::dict>(dict)) {
        auto& value = values[nb::cast<std::string>(name)];
        if (!nb::try_cast(given, value, false)) value = {}; // its option says what it expects
    }
    return values;
}

Limit read_limit(nb::handle dict) {
    const Fields read(dict);
    Limit to;
    read("queue", to.queue)("concurrency", to.concurrency)(
        "per_partition_key", to.per_partition_key)("partition_key", to.partition_key);
    if (const auto rate = read.find<std::string>("rate")) to.rate = parse_rate(*rate);
    if (const auto burst = read.find<std::int64_t>("burst")) {
        if (!to.rate || *burst < 1)
            throw Error(ErrorCode::invalid_config, "a burst must be at least 1, and needs a rate");
        to.rate->burst = burst;
    }
    if (to.concurrency ? to.concurrency < 1 : !to.rate)
        throw Error(
            ErrorCode::invalid_config, "a limit needs a concurrency of at least 1, or a rate");
    return to;
}

// Returns the table and the queue of each entry in a section of the file.
std::vector<std::pair<std::string, std::string>> places_in(const Config& file, Text section) {
    std::vector<std::pair<std::string, std::string>> all;
    if (section == "limit")
        for (const auto& one : file.limits) all.emplace_back(one.table, one.limit.queue);
    else if (section == "schedule")
        for (const auto& one : file.schedules) all.emplace_back(one.table, one.schedule.queue);
    else
        for (const auto& one : file.subscriptions) all.emplace_back(one.table, one.queue);
    return all;
}

// Sends a push's statements through a rowq._sessions.Session, on the thread of the push.
class PythonSession final : public ClientSession {
public:
    explicit PythonSession(nb::handle session)
        : execute_(session.attr("run")),
          style_(nb::cast<std::string>(session.attr("placeholder"))),
          in_transaction_(nb::cast<bool>(session.attr("in_transaction"))) {}

    // Calls `write` without the GIL, and passes it the session unless that is None.
    template <class Write>
    static auto through(nb::handle session, const Write& write) {
        if (session.is_none()) return waiting(write);
        PythonSession adapted(session);
        WithoutGil released;
        adapted.released_ = &released;
        return write(adapted);
    }

    Result execute(Text sql, std::span<const Value> parameters) override {
        Result rows;
        released_->call_python([&] { rows = run(sql, parameters); });
        return rows;
    }
    [[nodiscard]] Placeholders placeholders() const noexcept override {
        return style_ == "?"    ? Placeholders::question_mark
               : style_ == "%s" ? Placeholders::percent_s
                                : Placeholders::dollar_number;
    }
    [[nodiscard]] bool in_transaction() const noexcept override { return in_transaction_; }

private:
    [[nodiscard]] Result run(Text sql, std::span<const Value> parameters) const {
        nb::list values;
        for (const auto& one : parameters) values.append(to_parameter(one));
        const auto arguments = nb::make_tuple(sql, values);
        nb::object reply;
        surviving_exit(
            [&] { reply = nb::steal(PyObject_CallObject(execute_.ptr(), arguments.ptr())); });
        if (!reply.is_valid()) throw nb::python_error();
        if (std::string cause; nb::try_cast(reply, cause))
            throw Error(
                ErrorCode::database, "the database has reported a " + cause,
                {.retryable = cause != "duplicate",
                 .cause = cause == "duplicate" ? ErrorCause::duplicate : ErrorCause::conflict});
        Result rows;
        for (const auto row : reply) {
            rows.emplace_back();
            for (const auto column : row) rows.back().push_back(to_value(column));
        }
        return rows;
    }

    static nb::object to_parameter(const Value& value) {
        if (const auto* text = std::get_if<std::string>(&value)) return nb::cast(*text);
        if (const auto* number = std::get_if<std::int64_t>(&value)) return nb::cast(*number);
        if (const auto* number = std::get_if<double>(&value)) return nb::cast(*number);
        if (const auto* flag = std::get_if<bool>(&value)) return nb::cast(*flag);
        return to_bytes(as_text(value));
    }

    static Value to_value(nb::handle column) {
        if (column.is_none()) return {};
        if (nb::isinstance<nb::bool_>(column)) return nb::cast<bool>(column);
        if (nb::isinstance<nb::int_>(column)) return nb::cast<std::int64_t>(column);
        if (nb::isinstance<nb::float_>(column)) return nb::cast<double>(column);
        if (nb::isinstance<nb::str>(column)) return nb::cast<std::string>(column);
        const auto bytes = nb::cast<nb::bytes>(column);
        const auto* first = static_cast<const std::byte*>(bytes.data());
        return Bytes(first, first + bytes.size());
    }

    const nb::object execute_;
    const std::string style_;
    bool in_transaction_;
    WithoutGil* released_ = nullptr;
};

void raise_in_python(const std::exception_ptr& thrown, void* factory) {
    const auto raise = [&](std::string_view code, const char* message, bool outcome_unknown) {
        const auto arguments = nb::make_tuple(code, to_str(message), outcome_unknown);
        nb::object error;
        surviving_exit([&] {
            error =
                nb::steal(PyObject_CallObject(static_cast<PyObject*>(factory), arguments.ptr()));
        });
        if (error.is_valid()) PyErr_SetObject(error.type().ptr(), error.ptr());
    };
    try {
        std::rethrow_exception(thrown);
    } catch (const Error& error) {
        const bool is_full = error.cause() == ErrorCause::too_many_connections;
        raise(
            is_full ? "server_full" : to_string(error.code()), error.what(),
            error.outcome_unknown());
    }
}

// Only after the interpreter's end can no task go on. If Python has no room for the hook, the jobs'
// claims end with the process.
void abandon_after_exit(Worker& worker) {
    static auto& workers = *new std::multimap<pid_t, std::shared_ptr<Worker>>;
    if (workers.empty())
        Py_AtExit([] {
            for (const auto& [process, one] : workers) {
                if (process == getpid()) one->abandon();
            }
        });
    workers.emplace(getpid(), worker.shared_from_this());
}

TestBroker& test_broker_of(const Engine& engine) {
    if (!engine.test_broker())
        throw Error(ErrorCode::invalid_config, "the database is not temporary");
    return *engine.test_broker();
}

nb::object describe_job(const JobInfo& job, const std::optional<JobProgress>& progress) {
    return nb::make_tuple(
        job.id, to_string(job.state), to_str(job.kind), to_str(job.queue), job.attempt,
        to_number(job.due_at), to_bytes(job.payload), to_python(job.errors),
        progress ? nb::object(nb::make_tuple(progress->fraction, to_str(progress->message)))
                 : nb::none(),
        job.partition_key ? nb::object(to_str(*job.partition_key)) : nb::none());
}

nb::object show(const Engine& engine, const Id& id) {
    const auto found = waiting([&] { return engine.admin()->show(id); });
    return found ? describe_job(found->job, found->progress) : nb::none();
}

JobFilter read_job_filter(const Fields& read) {
    JobFilter to;
    read("queue", to.queue)("kind", to.kind)("search", to.search)(
        "partition_key", to.partition_key);
    if (auto ids = read.find<std::vector<Id>>("ids")) to.ids = std::move(*ids);
    const auto state = read.find<std::string>("state");
    if (state) to.state = parse_job_state(*state);
    if (state && !to.state)
        throw Error(
            ErrorCode::invalid_config,
            shell_word(*state) + " is not a state such as due, running or dead");
    return to;
}

// Returns to Python now and then, which keeps Ctrl-C working.
nb::object list_jobs(const Engine& engine, const nb::dict& given) {
    const Fields read(given);
    JobQuery query{.filter = read_job_filter(read), .payload_bytes = 1U << 29U};
    read("limit", query.limit)("cursor", query.cursor);
    query.progress = [](std::int64_t) { return false; };
    const auto page = waiting([&] { return engine.admin()->list(query); });
    nb::list jobs;
    for (const auto& job : page.jobs) jobs.append(describe_job(job, {}));
    return nb::make_tuple(jobs, page.next_cursor);
}

std::int64_t change_jobs(const Engine& engine, Text action, const nb::dict& given, bool dry_run) {
    const auto filter = read_job_filter(Fields(given));
    WithoutGil released;
    const auto obey_ctrl_c = [&](std::int64_t) {
        released.call_python([] {
            if (PyErr_CheckSignals() != 0) throw nb::python_error();
        });
    };
    const BulkOptions options{.dry_run = dry_run, .progress = obey_ctrl_c};
    const auto admin = engine.admin();
    if (action == "delete") return admin->delete_all(filter, options);
    if (action == "cancel") return admin->cancel_all(filter, options);
    if (action == "redrive") return admin->redrive(filter, options);
    if (action == "redrive_from") {
        auto others = filter;
        others.queue.reset();
        return admin->redrive_from(filter.queue.value(), others, options);
    }
    return admin->retry_now(filter, options);
}

// `action` is "pause", "resume", "set_limit" or "delete_limit".
bool control(const Engine& engine, Text action, const nb::dict& given) {
    const Fields read(given);
    std::optional<std::string> queue, key;
    read("queue", queue)("partition_key", key);
    PauseOptions pause{.partition_key = key};
    if (const auto length = read.find<std::int64_t>("duration"))
        pause.duration =
            std::chrono::ceil<std::chrono::milliseconds>(std::chrono::microseconds(*length));
    const bool is_per_key = read.find<bool>("per_partition_key").value_or(false);
    const auto limit = action == "set_limit" ? read_limit(given) : Limit();
    return waiting([&] {
        const auto admin = engine.admin();
        if (action == "pause") return admin->pause(queue, pause);
        if (action == "resume") return admin->resume(queue, key);
        if (action == "delete_limit") return admin->delete_limit(queue.value(), is_per_key, key);
        admin->set_limit(limit);
        return true;
    });
}

nb::object list_keys(const Engine& engine, const nb::dict& given) {
    KeyQuery query;
    const Fields read(given);
    read("queue", query.queue)("limit", query.limit);
    const auto report = waiting([&] { return engine.admin()->keys(query); });
    const auto describe = [](const std::vector<KeyStats>& keys) {
        nb::list rows;
        for (const auto& key : keys)
            rows.append(nb::make_tuple(
                to_str(key.queue), to_str(key.partition_key), key.jobs.value,
                key.hold ? nb::cast(to_string(*key.hold)) : nb::none(), to_number(key.until)));
        return rows;
    };
    return nb::make_tuple(describe(report.largest), describe(report.held));
}

RunFilter read_run_filter(const Fields& read) {
    RunFilter to;
    std::vector<std::string> outcomes;
    read("job", to.job)("queue", to.queue)("kind", to.kind)("key", to.key)("host", to.host);
    read("search", to.search)("since", to.since)("until", to.until)("outcome", outcomes);
    for (const auto& name : outcomes) {
        const auto outcome = parse_run_outcome(name);
        if (!outcome)
            throw Error(
                ErrorCode::invalid_config,
                shell_word(name) + " is not an outcome such as succeeded, failed or dead");
        to.outcomes.push_back(*outcome);
    }
    return to;
}

nb::object read_history(const Engine& engine, const nb::dict& given) {
    const Fields read(given);
    RunQuery query{read_run_filter(read)};
    read("limit", query.limit)("cursor", query.cursor);
    std::optional<Timestamp> searched_to;
    query.progress = [&, end = Steady::now() + Milliseconds(300)](Timestamp time) {
        searched_to = time;
        return Steady::now() < end;
    };
    const auto page = waiting([&] { return engine.admin()->history(query); });
    return nb::make_tuple(
        to_python(page.runs), page.next_cursor, to_number(searched_to), page.searched_cut_payloads);
}

nb::list read_run_stats(const Engine& engine, const nb::dict& given) {
    const Fields read(given);
    RunStatsQuery query{read_run_filter(read)};
    read("interval", query.interval);
    const auto report = waiting([&] { return engine.admin()->run_stats(query); });
    nb::list all;
    for (const auto& one : report.stats) {
        nb::dict to;
        to["queue"] = to_str(one.queue);
        to["kind"] = to_str(one.kind);
        to["since"] = to_number(report.since);
        to["period"] = to_number(one.period);
        to["runs"] = one.runs;
        to["failed"] = one.failed;
        to["mean_run_time"] = one.mean_run_time.count();
        to["max_run_time"] = one.max_run_time.count();
        to["mean_wait_time"] = one.mean_wait_time.count();
        to["max_wait_time"] = one.max_wait_time.count();
        all.append(to);
    }
    return all;
}

nb::dict read_history_settings(const Engine& engine) {
    nb::dict by_queue;
    for (const auto& one : waiting([&] { return engine.admin()->history_settings(); })) {
        nb::dict to;
        to["enabled"] = one.enabled;
        to["payload_bytes"] = one.payload_bytes;
        to["log_bytes"] = one.log_bytes;
        to["max_age"] = Microseconds(one.max_age.value()).count();
        to["max_bytes"] = one.max_bytes;
        by_queue[to_str(one.queue)] = to;
    }
    return by_queue;
}

void set_history(const Engine& engine, const nb::dict& given) {
    const Fields read(given);
    HistorySettings to;
    read("queue", to.queue)("enabled", to.enabled)("payload_bytes", to.payload_bytes);
    read("log_bytes", to.log_bytes)("max_age", to.max_age)("max_bytes", to.max_bytes);
    waiting([&] { engine.admin()->set_history(to); });
}

// clang-format off
void define_options(nb::module_& module) {
    nb::enum_<Option::Type>(module, "OptionType")
        .value("FLAG", Option::Type::flag)
        .value("COUNT", Option::Type::count)
        .value("DURATION", Option::Type::duration)
        .value("DURATION_RANGE", Option::Type::duration_range)
        .value("TEXT", Option::Type::text)
        .value("TEXTS", Option::Type::texts)
        .value("CHOICE", Option::Type::choice)
        .value("WEIGHTS", Option::Type::weights);
    module.def("declared_options", [] {
        nb::list all;
        for (const auto& one : declared_options())
            all.append(nb::make_tuple(one.name, nb::make_tuple(
                one.type, one.words, one.help + ". Default: " + one.default_text,
                one.scope == Option::Scope::service, one.scope < Option::Scope::subscription)));
        return all;
    });
    module.def("check_options", [](const nb::dict& options) {
        const auto values = read_options(options);
        Config().set(values);
        Config::Subscription().set(values);
    });
    nb::class_<Config>(module, "Config")
        .def(nb::new_([](Text file, const nb::dict& options) {
            auto config = file.empty() ? Config() : read_config(file);
            config.set(read_options(options));
            config.defaults.set(read_options(options));
            return config;
        }))
        .def_prop_ro("order", [](Config& self) {
            return self.defaults.order ? std::optional(to_string(*self.defaults.order)) : std::nullopt;
        })
        .def("url", &Config::url)
        .def_prop_ro("names_database", [](Config& self) { return self.db || self.db_env; })
        .def_prop_ro("table", [](Config& self) { return self.defaults.table; })
        .def("places", &places_in);
    module.def("check_limit", [](const nb::dict& limit) { read_limit(limit); });
    module.def("parse_size", &parse_size);
    module.def("milliseconds_of", [](std::string_view text) { return parse_duration(text).count(); });
}

void define_engine(nb::module_& module) {
    nb::class_<Engine>(module, "Engine")
        .def(nb::new_(&make_for_process<Engine, Text, Text, const Config&, bool, bool>))
        .def("open", &Engine::open, Waits())
        .def("migrate", &Engine::migrate, Waits())
        .def("creation_sql", &Engine::creation_sql)
        .def("replication_check", &Engine::replication_check)
        .def_prop_ro("url", &Engine::url)
        .def_prop_ro("order", [](Engine& self) { return to_string(self.table().order()); })
        .def("take_log", [](Engine& self) { return to_python(self.log->take()); })
        .def("push", [](Engine& self, const nb::list& jobs, nb::handle session) {
            return to_python(PythonSession::through(session, [&, push = read_push(jobs)](auto&... in) {
                return self.push(push, in...);
            }));
        }, nb::arg(), nb::arg().none())
        .def("show", &show)
        .def("list_jobs", &list_jobs)
        .def("change_jobs", &change_jobs)
        .def("control", &control)
        .def("list_keys", &list_keys)
        .def("history", &read_history)
        .def("run_stats", &read_run_stats)
        .def("history_settings", &read_history_settings)
        .def("set_history", &set_history)
        .def("reset_history", [](Engine& self, Text queue) { self.admin()->reset_history(queue); }, Waits())
        .def("push_again", [](Engine& self, const Id& id) {
            return to_python(waiting([&] { return self.push_again(id); }));
        })
        .def("cancel", [](Engine& self, const Id& id) {
            return to_string(self.admin()->cancel(id));
        }, Waits())
        .def("results", [](Engine& self, const std::vector<Id>& ids) {
            return to_python(waiting([&] { return self.workflows()->results(ids); }));
        })
        .def("send_event", [](Engine& self, Text name, Text value, nb::handle session) {
            return PythonSession::through(session, [&](auto&... in) {
                return self.workflows()->send_event(in..., name, value);
            });
        }, nb::arg(), nb::arg(), nb::arg().none())
        .def("send_signal", [](Engine& self, const Id& job, Text name, Text value, nb::handle session) {
            PythonSession::through(session, [&](auto&... in) { self.workflows()->send_signal(in..., job, name, value); });
        }, nb::arg(), nb::arg(), nb::arg(), nb::arg().none())
        .def("open_job_group", [](Engine& self, Text name, nb::handle session) {
            PythonSession::through(session, [&](auto&... in) { self.workflows()->open_job_group(in..., name); });
        }, nb::arg(), nb::arg().none())
        .def("close_job_group", [](Engine& self, Text name, nb::handle session) {
            PythonSession::through(session, [&](auto&... in) { self.workflows()->close_job_group(in..., name); });
        }, nb::arg(), nb::arg().none())
        .def("cancel_job_group", [](Engine& self, Text name) { self.admin()->cancel_job_group(name); }, Waits())
        .def("job_group", [](Engine& self, Text name) {
            return to_python(waiting([&] { return self.workflows()->job_group(name); }));
        })
        .def("job_group_results", [](Engine& self, Text name) {
            return to_python(waiting([&] { return self.workflows()->job_group_results(name); }));
        })
        .def("now", [](Engine& self) { return to_number(test_broker_of(self).now()); })
        .def("replay_after_steps", [](Engine& self, bool enabled) { test_broker_of(self).replay_after_steps(enabled); })
        .def("jump", [](Engine& self, std::int64_t by) {
            test_broker_of(self).jump(Microseconds(by));
        }, Waits())
        .def("add_schedule", [](Engine& self, const nb::dict& fields) {
            const auto schedule = read_schedule(fields);
            waiting([&] { self.admin()->add_schedule(schedule); });
        })
        .def("held_until", [](Engine& self) {
            return to_number(test_broker_of(self).held_until());
        }, Waits())
        .def("wait_until_quiet", [](Engine& self, std::int64_t limit) {
            test_broker_of(self).wait_until_quiet(Milliseconds(limit / 1'000));
        }, Waits())
        .def("next_due_time", [](Engine& self) {
            return to_number(test_broker_of(self).next_due_time());
        }, Waits())
        .def("end_of_next_delay", [](Engine& self, std::int64_t now) {
            return to_number(self.end_of_next_delay(Timestamp(Microseconds(now))));
        }, Waits());
}

void define_worker(nb::module_& module) {
    nb::class_<Worker>(module, "Worker")
        .def(nb::new_([](Engine& engine, Text plan, bool drains) {
            return make_for_process<Worker>(engine.shared_from_this(), parse_config(plan, "the worker's options"), drains);
        }))
        .def("check", &Worker::check, Waits())
        .def("start", [](Worker& self, std::size_t workers) {
            nb::list sockets;
            for (auto& one : waiting([&] { return self.start(workers); })) {
                sockets.append(fcntl(one.get(), F_DUPFD_CLOEXEC, 0));
                one = platform::Descriptor();
            }
            return sockets;
        })
        .def("wait", &Worker::wait, Waits())
        .def("request_stop", &Worker::request_stop, Waits())
        .def("abandon_after_exit", &abandon_after_exit)
        .def("set_suspended", &Worker::set_suspended)
        .def_prop_ro("is_stopping", &Worker::is_stopping)
        .def_prop_ro("grace", [](Worker& self) { return Microseconds(self.grace).count(); });
}
// clang-format on

}} // namespace rowq::python

NB_MODULE(_native, module) {
    using namespace rowq::python;
    nb::set_leak_warnings(false); // daemon threads keep their objects until the process ends
    nb::object factory = nb::module_::import_("rowq._errors").attr("from_native");
    nb::register_exception_translator(&raise_in_python, factory.release().ptr());
    module.attr("version") = std::string(rowq::version());
    module.def("soft_heap_limit", &sqlite3_soft_heap_limit64);
    module.def("isolate_sqlite_locks", &rowq::native::isolate_sqlite_locks);
    module.def("sqlite_file", [](Text url) { return rowq::database_info(url).file; });
    module.def("check_schedule", [](const nb::dict& schedule) {
        static_cast<void>(rowq::next_runs(read_schedule(schedule), rowq::Clock().now(), 1));
    });
    define_options(module);
    define_engine(module);
    define_worker(module);
}
