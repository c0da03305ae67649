// Further return types that a handler must not have. A file for each would only take longer.
#include <rowq/json.hpp>
#include <rowq/rowq.hpp>

#include <future>
#include <optional>
#include <system_error>
#include <vector>

template <class... T>
constexpr bool are_refused = (!rowq::detail::is_void_or_outcome<T> && ...);

static_assert(are_refused<bool, double, const char*, std::error_code, rowq::Outcome::Type>);
static_assert(are_refused<std::optional<rowq::Outcome>, std::vector<rowq::Outcome>>);
static_assert(are_refused<std::future<void>, std::future<rowq::Outcome>, nlohmann::json>);
