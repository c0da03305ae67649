#include "handlers/exec/call_server.hpp"

#include "core/foundation/platform/system.hpp"

#include <rowq/failure.hpp>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <array>
#include <condition_variable>
#include <exception>
#include <set>

namespace rowq::handlers {

using resident::Channel;

bool is_own_peer(const platform::Descriptor& socket) {
    const auto peer = platform::local_peer(socket.get());
    return peer && peer->user == geteuid();
}

std::string unguessable_name() {
    std::array<unsigned char, 16> random{};
    if (!platform::fill_with_random_bytes(std::as_writable_bytes(std::span(random))))
        throw HandlerNotStarted("a command cannot be started: the system has no random numbers");
    return fmt::format("{:02x}", fmt::join(random, ""));
}

// One run of a command. A background process can make it outlive its deliveries.
class CallServer::Caller {
public:
    Caller(std::span<const Delivery> jobs, bool is_batch, std::shared_ptr<resident::JobTable> table)
        : jobs_(jobs), is_batch_(is_batch), table_(std::move(table)) {}

    KillSwitch kill_switch;

    // If the call throws, the command is killed before it gets a reply. So it never sees a wait return early.
    void answer(const resident::Json& call, Channel& channel) {
        if (!begin_call(channel)) return;
        std::optional<resident::Json> last_reply;
        std::exception_ptr thrown;
        try {
            last_reply = carry_out(call, channel);
        } catch (const resident::ChannelClosed&) { // which abandons its steps
        } catch (...) {
            thrown = std::current_exception();
        }
        end_call(channel, thrown);
        if (last_reply) channel.send(*last_reply);
    }

    // See Command::end_calls.
    bool end_calls() {
        const std::lock_guard lock(mutex_);
        is_ending_ = true;
        return !calls_.empty();
    }

    // Returns the exception that killed the command, if any.
    std::exception_ptr close() {
        std::unique_lock lock(mutex_);
        is_ending_ = true;
        for (const auto* channel : calls_) channel->interrupt();
        call_ended_.wait(lock, [&] { return calls_.empty(); });
        return thrown_;
    }

private:
    // A script may have killed a step and gone on. The workflow must learn of the first before the second.
    bool begin_call(const Channel& channel) {
        std::unique_lock lock(mutex_);
        call_ended_.wait(
            lock, [&] { return std::ranges::none_of(calls_, &Channel::has_peer_closed); });
        return !is_ending_ && calls_.insert(&channel).second;
    }

    void end_call(const Channel& channel, const std::exception_ptr& thrown) {
        const std::lock_guard lock(mutex_);
        calls_.erase(&channel);
        call_ended_.notify_all();
        if (!thrown) return;
        if (!std::exchange(is_ending_, true)) thrown_ = thrown;
        kill_switch.kill();
    }

    resident::Json carry_out(const resident::Json& call, Channel& channel) {
        const resident::Members members(call);
        const auto type = members.required_text("type");
        if (type == "halt") throw JobFailure(members.required_text("error"), dead_letter());
        if (type == "progress") {
            for (const auto& job : jobs_)
                job.set_progress(
                    members.number("fraction").value(), members.required_text("message"));
            return {{"type", "reply"}};
        }
        if (is_batch_)
            throw std::runtime_error(
                "with --batch, a command can use neither steps nor waits, and gets its parents "
                "through --with-parents");
        std::unique_lock lock(mutex_); // the first Workflow of a job changes its delivery
        resident::Dispatcher dispatcher(jobs_.front(), *table_, [] { return false; });
        lock.unlock();
        auto reply = dispatcher.call(call);
        while (dispatcher.has_open_step()) {
            channel.send(reply);
            reply = dispatcher.call(channel.receive());
        }
        return reply;
    }

    const std::span<const Delivery> jobs_; // valid during a call
    const bool is_batch_;
    const std::shared_ptr<resident::JobTable> table_;
    std::mutex mutex_; // guards what follows
    std::condition_variable call_ended_;
    bool is_ending_ = false;         // no further call is made
    std::set<const Channel*> calls_; // in progress
    std::exception_ptr thrown_;
};

CallServer::Registration::Registration(
    CallServer& server, Command& command, std::span<const Delivery> jobs, bool is_batch,
    std::shared_ptr<resident::JobTable> table)
    : server_(server), caller_(std::make_shared<Caller>(jobs, is_batch, std::move(table))) {
    command.environment[resident::worker_socket_variable] = server.listener_.name();
    command.environment[job_secret_variable] = secret_;
    command.kill_switch = &caller_->kill_switch;
    command.end_calls = std::bind_front(&Caller::end_calls, caller_);
    const std::lock_guard lock(server_.mutex_);
    server_.callers_.emplace(secret_, caller_);
}

CallServer::Registration::~Registration() {
    caller_->close();
    const std::lock_guard lock(server_.mutex_);
    server_.callers_.erase(secret_);
}

void CallServer::Registration::finish() const {
    if (const auto thrown = caller_->close()) std::rethrow_exception(thrown);
}

CallServer::CallServer() {
    const auto admit = [](platform::Descriptor accepted, auto&) {
        return is_own_peer(accepted) ? std::make_shared<Channel>(std::move(accepted)) : nullptr;
    };
    if (const auto& socket = listener_.socket())
        acceptor_.emplace(socket.get(), admit, std::bind_front(&CallServer::serve, this));
}

void CallServer::serve(const std::shared_ptr<Channel>& channel) {
    const auto call = channel->receive();
    const auto secret = resident::Members(call).required_text("secret");
    std::shared_ptr<Caller> caller;
    if (const std::lock_guard lock(mutex_); callers_.contains(secret)) caller = callers_[secret];
    if (caller) caller->answer(call, *channel);
}

} // namespace rowq::handlers
