#include "engine/broker/notified_queues.hpp"

#include <fmt/format.h>

namespace rowq::detail::broker {

namespace {

// The poll makes up for a member that has crashed, so it must come soon.
constexpr std::chrono::seconds max_rota_poll_interval{5};

// The statement has the table, the kinds and the filters, and the URL has the user and the search path. Processes
// whose hashes differ without need form two rotas, which costs a second claim.
std::optional<std::uint64_t> rota_id_of(const consume::Consumer& consumer) {
    const auto& queue = consumer.queue();
    const auto& options = *consumer.config().options;
    if (options.poll_interval > max_rota_poll_interval || options.drain ||
        queue.table.has_custom_claim())
        return std::nullopt;
    return std::hash<std::string>()(fmt::format(
        "{}\n{}\n{}", queue.database.name(), queue.name, queue.plan.inspection.unfinished.text()));
}

} // namespace

NotifiedQueues::NotifiedQueues(
    runtime::Timeline timeline, std::span<const std::unique_ptr<consume::Consumer>> consumers,
    notify::Notifier& notifier)
    : timeline_(std::move(timeline)), notifier_(notifier), member_id_(runtime::random_number()) {
    for (const auto& one : consumers)
        subscribers_.emplace(
            one.get(), Subscriber{
                           notify::channel_of(one->config().table.name()), rota_id_of(*one),
                           notify::Rota(member_id_)});
}

void NotifiedQueues::receive(std::span<const db::Notification> notifications) {
    std::map<consume::Consumer*, bool> turns; // of the consumers that may have new jobs
    const auto now = timeline_.now();
    std::unique_lock lock(mutex_);
    for (const auto& [channel, payload] : notifications) {
        const auto announcement =
            channel == notify::rota_channel ? notify::Announcement::parse(payload) : std::nullopt;
        for (auto& [consumer, its] : subscribers_) {
            const auto& queue = consumer->config().queue;
            if (announcement && announcement->rota == its.rota_id &&
                its.rota.hear(*announcement, now))
                turns[consumer] = true;
            else if (
                channel == its.channel && (payload == queue || payload.empty() || queue.empty()))
                turns[consumer] |= its.rota.hear_job(now);
        }
    }
    lock.unlock();
    for (const auto& [consumer, has_turn] : turns) {
        using enum consume::Scheduler::Load;
        const auto load = consumer->load();
        if (has_turn) consumer->wake();
        if (load == idle || (load == full && has_turn)) announce(*consumer, load == idle);
    }
}

void NotifiedQueues::wake_all() {
    std::unique_lock lock(mutex_);
    for (auto& one : subscribers_) one.second.rota.forget();
    lock.unlock();
    for (const auto& one : subscribers_) one.first->wake();
}

void NotifiedQueues::announce(consume::Consumer& consumer, bool is_free) {
    const std::lock_guard lock(mutex_);
    auto& its = subscribers_.at(&consumer);
    if (its.rota_id && its.rota.must_announce(is_free, timeline_.now()))
        notifier_.announce({*its.rota_id, member_id_, is_free, its.rota.is_new()});
}

} // namespace rowq::detail::broker
