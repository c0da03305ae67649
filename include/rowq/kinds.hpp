// An application has many kinds of jobs, but a queue for each would multiply its workers and polls.
// So one queue holds jobs of any kind, and its subscription passes each to the handler for its kind.
#pragma once

#include <rowq/any_table.hpp>
#include <rowq/detail/batch_handler.hpp>
#include <rowq/job_options.hpp>

#include <chrono>
#include <functional>
#include <memory>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace rowq {

namespace detail {
template <class F>
[[nodiscard]] consteval bool is_single_handler() {
    if constexpr (takes_batch<F>())
        return false;
    else
        return check_handler<Table<void>, F>();
}
} // namespace detail

/// Sets the options of one kind of job. Kinds::add() returns it, and each setter returns a copy. An option
/// that is not set here has the value of the JobType, or else that of the subscription. If this is the
/// subscription's only kind, the subscription overrides the JobType.
///
/// @par Lifetime
/// A handle: copies are cheap and refer to the same kind. After Broker::subscribe(), a setter throws Error `closed`.
/// @par Thread safety
/// Not thread safe.
class Kind : public JobOptionSetters<Kind> {
public:
    /// Copies the handle. A move does the same, so no handle is ever empty.
    Kind(const Kind&) = default;
    /// Makes this handle refer to another kind.
    Kind& operator=(const Kind&) = default;

    /// Also handles jobs of the kind `name`, such as those from before a rename. May be repeated.
    Kind alias(std::string_view name) const {
        editable().names.emplace_back(name);
        return *this;
    }
    /// Gives this kind a *death hook*: when one of its jobs dies or expires, the same transaction pushes
    /// a copy of it with the kind `hook_kind`. That job has no hook of its own, and its handler can
    /// call Death::of(). Not for Kinds::otherwise(). Broker::start() throws if the table cannot have
    /// hooks; see docs/guides/outcomes.md.
    /// @param hook_kind Not empty. Any worker may have its handler.
    /// @param queue The queue of the hook's job. Default: the one in which the job has died. Required
    ///   in a strict order, where the dead job would block its hook.
    /// @provisional
    Kind on_death(std::string_view hook_kind, std::string_view queue = {}) const {
        editable().death_hook_kind = hook_kind;
        editable().death_hook_queue = queue;
        return *this;
    }
    /// Adds middleware around this kind's handler, inside that of BrokerOptions::middleware(). Only
    /// Middleware::handle() is called.
    /// @param middleware Not null.
    /// @provisional
    Kind middleware(std::shared_ptr<Middleware> middleware) const {
        editable().middleware.push_back(std::move(middleware));
        return *this;
    }

private:
    friend class Kinds;
    friend struct detail::Access;

    Kind() = default;

    std::shared_ptr<detail::KindOptions> options_ = std::make_shared<detail::KindOptions>();
};

/// The handlers for several kinds of jobs. Pass it to Broker::subscribe() in place of a handler;
/// the table needs a Table::kind() column. Several subscriptions may use the same object, and
/// then share its handlers. It need not outlive them. Once it has been subscribed, add() throws Error `closed`.
///
/// The subscription claims only jobs that it has a handler for. The others stay in the queue, with
/// all their attempts, for a worker that knows their kind.
///
/// Broker::start() throws `invalid_config` if there is no handler, a name is used twice or an
/// option is invalid.
///
/// @par Thread safety
/// Not thread safe.
class Kinds {
public:
    /// Creates an empty list.
    Kinds() = default;
    /// Calls add() for each handler: `rowq::Kinds{send_email, resize_image}`.
    template <class... F>
    requires(!std::same_as<F, Kinds> && ...) explicit Kinds(F... handlers) {
        (add(std::move(handlers)), ...);
    }

    /// Adds the handler for the kind that the type of its first parameter declares; see JobType.
    /// @param handler As for Broker::subscribe(), but not a batch handler.
    template <class F>
    Kind add(F handler) {
        if constexpr (detail::is_single_handler<F>()) {
            if constexpr (detail::check_declared<detail::PayloadTypeOf<F>>())
                return add(job_type<detail::PayloadTypeOf<F>>.kind, std::move(handler));
        }
        return insert(std::move(handler), nullptr); // a static_assert has rejected the handler
    }

    /// Adds the handler for a kind that no type declares, such as one that is known only at run time, or
    /// that of a death hook. A JobType of the handler's parameter applies only if it has this name.
    /// @param name UTF-8 text, compared exactly. Empty: the jobs that have no kind.
    /// @param handler As for Broker::subscribe(), but not a batch handler.
    /// @param codec Decodes the payload. Default: DefaultCodec<T>.
    template <class F, class C = std::nullptr_t>
    Kind add(std::string_view name, F handler, C codec = {}) {
        const Kind kind = insert(std::move(handler), std::move(codec));
        if constexpr (detail::is_single_handler<F>()) {
            using Job = detail::PayloadTypeOf<F>;
            if constexpr (DeclaredJob<Job>)
                kind.options_->type =
                    job_type<Job>.kind == name ? detail::declaration_of<Job>() : nullptr;
        }
        return kind.alias(name);
    }

    /// Adds a handler for all jobs that no other handler takes. The subscription then also claims
    /// the kinds that a newer version of the application introduces.
    template <class F, class C = std::nullptr_t>
    Kind otherwise(F handler, C codec = {}) {
        Kind kind = insert(std::move(handler), std::move(codec));
        kind.options_->is_fallback = true;
        return kind;
    }

private:
    friend struct detail::Access;

    // Decoding depends on the table, which only a subscription knows.
    using Bind = std::function<detail::Handler(const AnyTable&)>;

    template <class F, class C>
    Kind insert(F handler, C codec) {
        static_assert(
            !detail::takes_batch<F>(),
            "a kind's handler takes one job; a subscription's batch handler can read Delivery::kind()");
        if (!kinds_.empty() && kinds_.front().first.options_->is_final)
            detail::reject_late_option();
        Kind kind;
        if constexpr (detail::is_single_handler<F>()) {
            const auto shared = detail::SharedHandler<F>(std::move(handler));
            kinds_.emplace_back(kind, [shared, codec = std::move(codec)](const AnyTable& table) {
                return detail::single_handler(
                    shared, detail::make_decoder<detail::JobTypeOf<F>>(table, codec));
            });
        }
        return kind;
    }

    [[nodiscard]] detail::Handler handler_for(const AnyTable& table) const {
        detail::Handler all;
        for (const auto& [kind, bind] : kinds_) {
            auto handler = bind(table);
            all.writes |= handler.writes;
            auto& bound = all.kinds.emplace_back(*kind.options_);
            bound.call = std::move(handler.call);
            bound.takes_delivery = handler.takes_delivery;
            kind.options_->is_final = true;
        }
        return all;
    }

    std::vector<std::pair<Kind, Bind>> kinds_;
};

namespace detail {

template <class TableType>
[[nodiscard]] Handler make_handler(const TableType& table, const Kinds& kinds, std::nullptr_t) {
    return Access::handler_for(kinds, table);
}

} // namespace detail

} // namespace rowq
