// Extracts the native connection handle from a user's connection or transaction object.
#pragma once

#include <rowq/detail/tx_state.hpp>

#include <concepts>
#include <type_traits>

namespace rowq::detail {

// Specialisations provide `static NativeSession of(T&)`. See rowq/native/ for raw handles and
// rowq/bridges/ for other libraries' types.
template <class T>
struct SessionOf;

template <class T>
concept SupportedSession = requires(std::remove_cvref_t<T>& session) {
    { SessionOf<std::remove_cvref_t<T>>::of(session) } -> std::same_as<NativeSession>;
};

} // namespace rowq::detail
