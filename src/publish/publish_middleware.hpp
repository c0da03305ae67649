// Runs a push through the broker's middleware.
#pragma once

#include <rowq/middleware.hpp>

#include <functional>
#include <memory>
#include <vector>

namespace rowq::detail {

// Refers to the middleware without owning it: a publisher may outlive its broker, and middleware
// may own a publisher. Thread safe.
class PublishMiddleware {
public:
    using Insert = std::function<std::vector<Id>(const PushOptions&)>;

    explicit PublishMiddleware(const std::vector<std::shared_ptr<Middleware>>& middleware)
        : middleware_(middleware.begin(), middleware.end()) {}

    [[nodiscard]] bool empty() const noexcept { return middleware_.empty(); }

    // Calls `insert` inside all middleware and returns its ids. Throws `publish` if the middleware
    // returns although nothing was inserted, and `closed` if the middleware is gone.
    [[nodiscard]] std::vector<Id> run(PublishCall call, const Insert& insert) const;

private:
    std::vector<std::weak_ptr<Middleware>> middleware_;
};

} // namespace rowq::detail
