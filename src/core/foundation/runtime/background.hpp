// Tells the work of a service from the same code on a thread that the application waits for.
#pragma once

namespace rowq::detail::runtime {

// Whether the calling thread is in the step of a Service.
[[nodiscard]] bool in_background() noexcept;

} // namespace rowq::detail::runtime
