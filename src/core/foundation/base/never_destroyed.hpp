// exit() destroys static objects in the reverse order of their construction. A function-local static
// is constructed on first use, so it would be destroyed before a static Broker that still needs it,
// and while that broker's threads run. The library therefore has no static object with a destructor,
// which clang enforces; see rowq_library() in cmake/compiler.cmake.
#pragma once

#include <memory>
#include <utility>

namespace rowq::detail {

// Constructs a T that lasts until the process has ended. Keep the reference in a function-local
// static, where LeakSanitizer finds it:
//
//     static const auto& query = never_destroyed<Query>("COMMIT");
//
// Prefer constexpr data where the type allows it.
#pragma GCC diagnostic push
#if __GNUC__ >= 13 // it assumes that the result may refer to a temporary argument
#pragma GCC diagnostic ignored "-Wdangling-reference"
#endif
template <class T, class... Arguments>
[[nodiscard]] T& never_destroyed(Arguments&&... arguments) {
    return *std::make_unique<T>(std::forward<Arguments>(arguments)...).release();
}
#pragma GCC diagnostic pop

} // namespace rowq::detail
