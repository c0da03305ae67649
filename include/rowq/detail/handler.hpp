// Validates a handler's signature and wraps it in a callable that decodes a job and runs it.
#pragma once

#include <rowq/codec.hpp>
#include <rowq/delivery.hpp>
#include <rowq/detail/columns.hpp>
#include <rowq/table.hpp>
#include <rowq/tx.hpp>

#include <functional>
#include <memory>
#include <optional>
#include <tuple>
#include <type_traits>
#include <utility>
#include <vector>

namespace rowq::detail {

struct Handler {
    // Decodes and runs one job. Returns std::nullopt if the handler owns the delivery and settles
    // it. Throws Undecodable or the handler's exception.
    std::function<std::optional<Outcome>(Delivery&)> call;
    bool writes = false; // the handler takes a Tx&

    // Batch handlers set call_batch instead of call. It moves undecodable deliveries to the
    // Unreadable callback and returns one outcome per remaining delivery, in order. The handler's
    // exceptions propagate.
    using Unreadable = std::function<void(Delivery, const Undecodable&)>;
    std::function<std::vector<Outcome>(std::vector<Delivery>&, const Unreadable&)> call_batch;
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
using TakenBy = std::remove_cvref_t<std::tuple_element_t<0, typename Signature<F>::arguments>>;

template <class T>
inline constexpr bool is_delivery = std::is_same_v<std::remove_cvref_t<T>, Delivery>;

// Decodes the payload, or moves it out of `content` if it needs no conversion.
template <class T, class C>
[[nodiscard]] T decode_payload(const C& codec, Content& content) {
    constexpr bool stored_so = std::is_same_v<T, std::string> || std::is_same_v<T, Bytes>;
    if constexpr (stored_so && std::is_same_v<C, DefaultCodec<T>>) {
        if (auto* same = std::get_if<T>(&content.payload)) return std::move(*same);
    }
    return decoded([&]() -> T { return codec.decode(payload_bytes(content.payload)); });
}

template <class F, class... Rest>
inline constexpr bool takes_behind_first = std::is_same_v<
    typename Signature<F>::arguments,
    std::tuple<std::tuple_element_t<0, typename Signature<F>::arguments>, Rest...>>;

template <class F>
inline constexpr bool owns_delivery = takes_behind_first<F, Delivery>;
template <class F>
inline constexpr bool takes_tx =
    takes_behind_first<F, Tx&> || takes_behind_first<F, const Delivery&, Tx&>;

// Calls the handler with the job, plus the delivery and transaction if it takes them.
template <class F, class First>
typename Signature<F>::result invoke(F& handler, First&& first, Delivery& delivery, Tx& tx) {
    if constexpr (owns_delivery<F>)
        return handler(std::forward<First>(first), std::move(delivery));
    else if constexpr (takes_behind_first<F, const Delivery&>)
        return handler(std::forward<First>(first), delivery);
    else if constexpr (takes_behind_first<F, const Delivery&, Tx&>)
        return handler(std::forward<First>(first), delivery, tx);
    else if constexpr (takes_behind_first<F, Tx&>)
        return handler(std::forward<First>(first), tx);
    else
        return handler(std::forward<First>(first));
}

template <class F, class Taken>
[[nodiscard]] std::optional<Outcome> call(F& handler, Delivery& delivery, Taken& taken) {
    using Result = typename Signature<F>::result;
    // The decoded job is moved if the handler takes it by value.
    using First = std::tuple_element_t<0, typename Signature<F>::arguments>;
    Tx tx(takes_tx<F> ? delivery.state().open_transaction() : nullptr);
    std::optional<Outcome> outcome;
    if constexpr (std::is_void_v<Result>) {
        invoke(handler, std::forward<First>(taken), delivery, tx);
        if (!owns_delivery<F>) outcome = ack();
    } else {
        outcome = invoke(handler, std::forward<First>(taken), delivery, tx);
    }
    if (takes_tx<F> && tx.moved_away())
        throw Error(
            ErrorCode::transaction_held,
            "the handler moved its transaction away, so its writes are rolled back; do not keep a Tx beyond its handler");
    return outcome;
}

template <class Result, bool settles_itself>
[[nodiscard]] consteval bool check_result() {
    constexpr bool called = !std::is_function_v<std::remove_pointer_t<Result>>;
    constexpr bool known = std::is_void_v<Result> || std::is_same_v<Result, Outcome>;
    constexpr bool settled_once = std::is_void_v<Result> || !settles_itself;
    static_assert(called, "missing parentheses: return rowq::retry(), not rowq::retry");
    static_assert(!called || known, "a handler must return rowq::Outcome or void");
    static_assert(
        !called || !known || settled_once,
        "a handler that takes rowq::Delivery by value must settle it and return void");
    return called && known && settled_once;
}

template <class TableType, class First>
[[nodiscard]] consteval bool check_first() {
    using Taken = std::remove_cvref_t<First>;
    constexpr bool before_delivery = !is_delivery<First>;
    constexpr bool readable = std::is_same_v<First, const Taken&> || std::is_same_v<First, Taken>;
    constexpr bool of_table =
        !TableType::row_mode || std::is_same_v<Taken, typename TableType::row_type>;
    static_assert(
        before_delivery, "a handler must take the decoded job first and the delivery second");
    static_assert(
        !before_delivery || readable, "a handler's first parameter must be const T& or T");
    static_assert(
        !before_delivery || !readable || of_table,
        "in row mode a handler must take the table's row type");
    return before_delivery && readable && of_table;
}

// Returns whether F is a valid handler. If not, exactly one static_assert explains why.
template <class TableType, class F>
[[nodiscard]] consteval bool check_handler() {
    static_assert(KnownSignature<F>, "a handler must have explicit parameter types, not auto");
    if constexpr (KnownSignature<F>) {
        using Arguments = typename Signature<F>::arguments;
        constexpr bool any = std::tuple_size_v < Arguments >> 0;
        static_assert(any, "a handler must take the job (const T&) as its first parameter");
        if constexpr (any) {
            constexpr bool rest_fits = takes_behind_first<F> || owns_delivery<F> ||
                                       takes_behind_first<F, const Delivery&> || takes_tx<F>;
            static_assert(
                rest_fits,
                "after the job, a handler may take only (const rowq::Delivery&), (rowq::Tx&), both in that order, or (rowq::Delivery) by value");
            if constexpr (rest_fits && check_first<TableType, std::tuple_element_t<0, Arguments>>())
                return check_result<typename Signature<F>::result, owns_delivery<F>>();
        }
    }
    return false;
}

template <class Codec_, class TableType, class F>
[[nodiscard]] auto handler_for(const TableType& table, F handler, Codec_ codec) {
    using Taken = TakenBy<F>;
    auto shared = std::make_shared<F>(std::move(handler)); // the handler may be move-only
    if constexpr (TableType::row_mode) {
        return [members = table.members(), shared = std::move(shared)](Delivery& delivery) {
            Taken row = read_row<Taken>(members, delivery.state().content.row);
            return call(*shared, delivery, row);
        };
    } else {
        return [codec = std::move(codec), shared = std::move(shared)](Delivery& delivery) {
            auto value = decode_payload<Taken>(codec, delivery.state().content);
            return call(*shared, delivery, value);
        };
    }
}

// `codec` is nullptr if the user passed none.
template <class Codec_, class TableType, class F>
[[nodiscard]] Handler make_single_handler(const TableType& table, F handler, Codec_ codec) {
    if constexpr (!check_handler<TableType, F>())
        return {};
    else if constexpr (TableType::row_mode || !std::is_null_pointer_v<Codec_>)
        return {handler_for(table, std::move(handler), std::move(codec)), takes_tx<F>, {}};
    else
        return {
            handler_for(table, std::move(handler), DefaultCodec<TakenBy<F>>{}), takes_tx<F>, {}};
}

} // namespace rowq::detail
