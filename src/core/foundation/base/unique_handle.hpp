// A smart pointer for objects that a C library allocates.
#pragma once

#include <memory>

namespace rowq::detail {

template <auto Free>
struct FreeWith {
    void operator()(auto* object) const noexcept { Free(object); }
};

template <class T, auto Free>
using UniqueHandle = std::unique_ptr<T, FreeWith<Free>>;

} // namespace rowq::detail
