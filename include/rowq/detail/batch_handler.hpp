// Validates and type-erases batch handlers, which take a span of decoded jobs.
#pragma once

#include <rowq/detail/handler.hpp>
#include <rowq/detail/job_codec.hpp>

#include <cstddef>
#include <memory>
#include <span>
#include <stdexcept>
#include <string>
#include <tuple>
#include <type_traits>
#include <utility>
#include <vector>

namespace rowq::detail {

template <class T>
struct SpanElement {};
template <class T>
struct SpanElement<std::span<T>> {
    using type = T;
};

// Whether F's first parameter is a span of jobs. A span of bytes is a single payload, not a batch.
template <class F>
[[nodiscard]] consteval bool takes_batch() {
    if constexpr (KnownSignature<F>) {
        if constexpr (std::tuple_size_v < typename Signature<F>::arguments >> 0) {
            if constexpr (requires { typename SpanElement<JobTypeOf<F>>::type; })
                return !std::is_same_v<
                    std::remove_const_t<typename SpanElement<JobTypeOf<F>>::type>, std::byte>;
        }
    }
    return false;
}

template <class F>
using ElementOf = typename SpanElement<JobTypeOf<F>>::type;

template <class F>
inline constexpr bool takes_deliveries = takes_after_job<F, std::span<const Delivery>>;
template <class F>
inline constexpr bool takes_batch_tx =
    takes_after_job<F, Tx&> || takes_after_job<F, std::span<const Delivery>, Tx&>;

template <class TableType, class F>
[[nodiscard]] consteval bool check_batch_handler() {
    using Result = typename Signature<F>::result;
    using Element = ElementOf<F>;
    constexpr bool read_only = std::is_const_v<Element>;
    constexpr bool matches_table =
        !TableType::row_mode ||
        std::is_same_v<std::remove_const_t<Element>, typename TableType::row_type>;
    constexpr bool rest_fits = takes_after_job<F> || takes_deliveries<F> || takes_batch_tx<F>;
    constexpr bool known =
        is_void_or_outcome<Result> || std::is_same_v<Result, std::vector<Outcome>>;
    static_assert(read_only, "a batch handler must take std::span<const T>");
    static_assert(
        !read_only || matches_table,
        "in row mode a batch handler must take a span of the table's row type");
    static_assert(
        !read_only || !matches_table || rest_fits,
        "after the jobs, a batch handler may take only (std::span<const rowq::Delivery>), (rowq::Tx&), or both in that order");
    static_assert(
        !read_only || !matches_table || !rest_fits || known,
        "a batch handler must return rowq::Outcome for all jobs, std::vector<rowq::Outcome> with one per job, or void; to keep results, call Delivery::set_result()");
    return read_only && matches_table && rest_fits && known;
}

template <class F, class T>
[[nodiscard]] std::vector<Outcome> call_batch_handler(
    F& handler, std::span<const T> rows, std::span<const Delivery> deliveries, Tx& tx) {
    const auto invoke_handler = [&] {
        if constexpr (takes_deliveries<F>)
            return handler(rows, deliveries);
        else if constexpr (takes_after_job<F, Tx&>)
            return handler(rows, tx);
        else if constexpr (takes_batch_tx<F>)
            return handler(rows, deliveries, tx);
        else
            return handler(rows);
    };
    using Result = typename Signature<F>::result;
    if constexpr (std::is_void_v<Result>) {
        invoke_handler();
        return std::vector<Outcome>(rows.size(), outcome_of_return(deliveries));
    } else if constexpr (std::is_same_v<Result, Outcome>) {
        return std::vector<Outcome>(rows.size(), invoke_handler());
    } else {
        auto outcomes = invoke_handler();
        if (outcomes.size() > rows.size())
            throw std::length_error(
                "the handler returned " + std::to_string(outcomes.size()) + " outcomes for " +
                std::to_string(rows.size()) + " rows");
        outcomes.resize(rows.size(), retry());
        return outcomes;
    }
}

// Wraps the user's handler in a type-erased Handler. `decode` comes from make_decoder().
template <class F, class Decode>
[[nodiscard]] Handler batch_handler(F handler, Decode decode) {
    using T = std::remove_const_t<ElementOf<F>>;
    Handler erased;
    erased.writes = takes_batch_tx<F>;
    erased.call_batch = [shared = SharedHandler<F>(std::move(handler)), decode = std::move(decode)](
                            std::vector<Delivery>& deliveries,
                            const Handler::OnDecodeError& on_decode_error,
                            const Handler::OpenTransaction& open_transaction) {
        std::vector<T> rows;
        rows.reserve(deliveries.size());
        for (auto& delivery : deliveries) {
            if (!delivery) continue; // on_decode_error has taken it too
            try {
                rows.push_back(decode(Access::state(delivery).content));
            } catch (const Undecodable& error) {
                on_decode_error(std::move(delivery), error);
            }
        }
        std::erase_if(deliveries, [](const Delivery& delivery) { return !delivery; });
        if (rows.empty()) return std::vector<Outcome>();
        auto tx = Access::make<Tx>(takes_batch_tx<F> ? open_transaction() : nullptr);
        auto outcomes = call_batch_handler<F, T>(*shared, rows, deliveries, tx);
        if constexpr (takes_batch_tx<F>) check_not_moved(tx);
        return outcomes;
    };
    return erased;
}

template <class F>
using PayloadTypeOf = typename PayloadOf<JobTypeOf<F>>::type;

template <class T>
[[nodiscard]] Handler for_kind_of(bool row_mode, Handler handler) {
    using Payload = typename PayloadOf<T>::type;
    handler.type = declaration_of<Payload>();
    handler.takes_no_kind = !row_mode && !DeclaredJob<Payload> && !is_untyped_payload<Payload>;
    return handler;
}

// Validates and wraps a single-job or batch handler. `codec` is nullptr if the user passed none.
template <class C, class TableType, class F>
[[nodiscard]] Handler make_handler(const TableType& table, F handler, [[maybe_unused]] C codec) {
    // make_decoder() checks the row type of an AnyTable at run time.
    using Checked =
        std::conditional_t<std::is_same_v<TableType, AnyTable>, rowq::Table<void>, TableType>;
    if constexpr (takes_batch<F>()) {
        using T = std::remove_const_t<ElementOf<F>>;
        if constexpr (check_batch_handler<Checked, F>())
            return for_kind_of<T>(
                is_row_mode(table),
                batch_handler(std::move(handler), make_decoder<T>(table, std::move(codec))));
    } else if constexpr (check_handler<Checked, F>()) {
        return for_kind_of<JobTypeOf<F>>(
            is_row_mode(table), single_handler(
                                    SharedHandler<F>(std::move(handler)),
                                    make_decoder<JobTypeOf<F>>(table, std::move(codec))));
    }
    return {}; // a static_assert has rejected the handler
}

} // namespace rowq::detail
