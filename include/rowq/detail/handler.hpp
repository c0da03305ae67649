// Validates a handler's signature and wraps it in a callable that decodes a job and runs it.
#pragma once

#include <rowq/codec.hpp>
#include <rowq/delivery.hpp>
#include <rowq/detail/columns.hpp>
#include <rowq/job_options.hpp>
#include <rowq/table.hpp>
#include <rowq/tx.hpp>

#include <algorithm>
#include <functional>
#include <memory>
#include <optional>
#include <span>
#include <tuple>
#include <type_traits>
#include <utility>
#include <vector>

namespace rowq::detail {

struct Handler {
    HandlerFunction call;
    bool writes = false;         // the handler takes a Tx&
    bool takes_delivery = false; // that of one job, so it can take steps

    // Batch handlers set call_batch instead of call. It moves undecodable deliveries to the
    // OnDecodeError callback and returns one outcome per remaining delivery, in order. The handler's
    // exceptions propagate.
    using OnDecodeError = std::function<void(Delivery, const Undecodable&)>;
    using OpenTransaction = std::function<std::shared_ptr<TxState>()>; // for the decoded jobs
    std::function<std::vector<Outcome>(
        std::vector<Delivery>&, const OnDecodeError&, const OpenTransaction&)>
        call_batch;

    const DeclaredType* type = nullptr; // of either call's parameter; it then takes only that kind
    // The parameter is a struct that declares no kind. Lenient decoding would turn another kind's payload into an
    // empty struct, and the ack would lose that job.
    bool takes_no_kind = false;
    std::vector<KindOptions> kinds; // rowq::Kinds sets these instead of either call
};

template <class F>
struct Signature;
template <class R, class... A>
struct Signature<R (*)(A...)> {
    using result = R;
    using arguments = std::tuple<A...>;
};
template <class C, class R, class... A>
struct Signature<R (C::*)(A...)> : Signature<R (*)(A...)> {};
template <class C, class R, class... A>
struct Signature<R (C::*)(A...) const> : Signature<R (*)(A...)> {};
template <class C, class R, class... A>
struct Signature<R (C::*)(A...) noexcept> : Signature<R (*)(A...)> {};
template <class C, class R, class... A>
struct Signature<R (C::*)(A...) const noexcept> : Signature<R (*)(A...)> {};
template <class R, class... A>
struct Signature<R (*)(A...) noexcept> : Signature<R (*)(A...)> {};

template <class F>
requires requires { typename Signature<decltype(&F::operator())>::arguments; }
struct Signature<F> : Signature<decltype(&F::operator())> {};

template <class F>
concept KnownSignature = requires {
    typename Signature<F>::arguments;
};

// The type of F's first parameter, without reference and const.
template <class F>
using JobTypeOf = std::remove_cvref_t<std::tuple_element_t<0, typename Signature<F>::arguments>>;

template <class T>
inline constexpr bool is_delivery = std::is_same_v<std::remove_cvref_t<T>, Delivery>;

template <class F, class... Rest>
inline constexpr bool takes_after_job = std::is_same_v<
    typename Signature<F>::arguments,
    std::tuple<std::tuple_element_t<0, typename Signature<F>::arguments>, Rest...>>;

template <class F>
inline constexpr bool owns_delivery = takes_after_job<F, Delivery&&>;
template <class F>
inline constexpr bool takes_tx =
    takes_after_job<F, Tx&> || takes_after_job<F, const Delivery&, Tx&>;

// Calls the handler with the job, plus the delivery and transaction if it takes them.
template <class F, class First>
typename Signature<F>::result invoke(F& handler, First&& first, Delivery& delivery, Tx& tx) {
    if constexpr (owns_delivery<F>) // the temporary releases a job that the handler leaves in it
        return handler(std::forward<First>(first), Delivery(std::move(delivery)));
    else if constexpr (takes_after_job<F, const Delivery&>)
        return handler(std::forward<First>(first), delivery);
    else if constexpr (takes_after_job<F, const Delivery&, Tx&>)
        return handler(std::forward<First>(first), delivery, tx);
    else if constexpr (takes_after_job<F, Tx&>)
        return handler(std::forward<First>(first), tx);
    else
        return handler(std::forward<First>(first));
}

inline void check_not_moved(const Tx& tx) {
    if (Access::moved_from(tx))
        throw Error(
            ErrorCode::transaction_escaped,
            "the handler returned with its Tx parameter moved from, so its writes are rolled back; "
            "pass the Tx on by reference, or move it back before returning");
}

// The outcome of all jobs of a handler that has returned nothing.
[[nodiscard]] inline Outcome outcome_of_return(std::span<const Delivery> deliveries) {
    const auto has_given_up = [](const Delivery& one) { return Access::state(one).has_given_up(); };
    return std::any_of(deliveries.begin(), deliveries.end(), has_given_up) ? retry() : ack();
}

template <class F, class Job>
[[nodiscard]] std::optional<Outcome> call(F& handler, Delivery& delivery, Job& job) {
    using Result = typename Signature<F>::result;
    // The decoded job is moved if the handler takes it by value.
    using First = std::tuple_element_t<0, typename Signature<F>::arguments>;
    auto tx = Access::make<Tx>(takes_tx<F> ? Access::state(delivery).open_transaction() : nullptr);
    std::optional<Outcome> outcome;
    if constexpr (std::is_void_v<Result>) {
        invoke(handler, std::forward<First>(job), delivery, tx);
        if (!owns_delivery<F>) outcome = outcome_of_return({&delivery, 1});
    } else {
        outcome = invoke(handler, std::forward<First>(job), delivery, tx);
    }
    if constexpr (takes_tx<F>) check_not_moved(tx);
    return outcome;
}

// Any other type could be a status, such as -1, false or an error code, and would ack a failed job.
template <class T>
inline constexpr bool is_void_or_outcome = std::is_void_v<T> || std::is_same_v<T, Outcome>;

template <class Result, bool settles_itself>
[[nodiscard]] consteval bool check_result() {
    constexpr bool called = !std::is_function_v<std::remove_pointer_t<Result>>;
    constexpr bool known = is_void_or_outcome<Result>;
    constexpr bool settled_once = std::is_void_v<Result> || !settles_itself;
    static_assert(called, "missing parentheses: return rowq::retry(), not rowq::retry");
    static_assert(
        !called || known || !settled_once,
        "a handler must return void or a rowq::Outcome, such as rowq::ack() or rowq::retry(); to keep a result, take a const rowq::Delivery& and call delivery.set_result(value); wrap a coroutine in rowq::on_executor()");
    static_assert(
        !called || settled_once,
        "a handler that takes rowq::Delivery&& must settle it and return void");
    return called && known && settled_once;
}

template <class TableType, class First>
[[nodiscard]] consteval bool check_first() {
    using Job = std::remove_cvref_t<First>;
    constexpr bool before_delivery = !is_delivery<First>;
    constexpr bool readable = std::is_same_v<First, const Job&> || std::is_same_v<First, Job>;
    constexpr bool matches_table =
        !TableType::row_mode || std::is_same_v<Job, typename TableType::row_type>;
    static_assert(
        before_delivery, "a handler must take the decoded job first and the delivery second");
    static_assert(
        !before_delivery || readable, "a handler's first parameter must be const T& or T");
    static_assert(
        !before_delivery || !readable || matches_table,
        "in row mode a handler must take the table's row type");
    return before_delivery && readable && matches_table;
}

// Returns whether F is a valid handler. If not, exactly one static_assert explains why.
template <class TableType, class F>
[[nodiscard]] consteval bool check_handler() {
    static_assert(
        KnownSignature<F>,
        "a handler must have explicit parameter types, not auto, "
        "and be a function or have exactly one operator(), without a ref-qualifier");
    if constexpr (KnownSignature<F>) {
        using Arguments = typename Signature<F>::arguments;
        constexpr bool any = std::tuple_size_v < Arguments >> 0;
        static_assert(any, "a handler must take the job (const T&) as its first parameter");
        if constexpr (any) {
            constexpr bool rest_fits = takes_after_job<F> || owns_delivery<F> ||
                                       takes_after_job<F, const Delivery&> || takes_tx<F>;
            // A parameter by value looks harmless, but would release the job instead of acking it.
            constexpr bool by_value =
                takes_after_job<F, Delivery> || takes_after_job<F, Delivery, Tx&>;
            static_assert(
                !by_value,
                "a handler must not take rowq::Delivery by value: take const rowq::Delivery&, and returning settles the job; or take rowq::Delivery&& to settle it yourself");
            static_assert(
                rest_fits || by_value,
                "after the job, a handler may take only (const rowq::Delivery&), (rowq::Tx&), both in that order, or (rowq::Delivery&&)");
            if constexpr (rest_fits && check_first<TableType, std::tuple_element_t<0, Arguments>>())
                return check_result<typename Signature<F>::result, owns_delivery<F>>();
        }
    }
    return false;
}

// Shares the user's handler, which may be move-only. A std::shared_ptr<F> would do the same, but it
// makes the compiler instantiate about 60 functions for each lambda.
template <class F>
class SharedHandler {
public:
    explicit SharedHandler(F&& handler)
        : handler_(static_cast<void*>(new F(std::move(handler))), &destroy) {}

    [[nodiscard]] F& operator*() const noexcept { return *static_cast<F*>(handler_.get()); }

private:
    static void destroy(void* handler) noexcept {
        std::default_delete<F>()(static_cast<F*>(handler));
    }

    std::shared_ptr<void> handler_;
};

// Wraps the user's handler in a type-erased Handler. `decode` comes from make_decoder().
template <class F, class Decode>
[[nodiscard]] Handler single_handler(SharedHandler<F> handler, Decode decode) {
    Handler erased;
    erased.writes = takes_tx<F>;
    erased.takes_delivery = !takes_after_job<F> && !takes_after_job<F, Tx&>;
    erased.call = [shared = std::move(handler), decode = std::move(decode)](Delivery& delivery) {
        auto job = decode(Access::state(delivery).content);
        return call(*shared, delivery, job);
    };
    return erased;
}

} // namespace rowq::detail
