#include "publish/publish_middleware.hpp"

#include <rowq/error.hpp>

#include <optional>
#include <span>
#include <string_view>
#include <utility>

namespace rowq::detail {

namespace {

Error middleware_error(const PublishCall& call, ErrorCode code, std::string_view text) {
    return Error(code, text).at(call.table, call.queue.empty() ? call.table : call.queue);
}

void publish_through(
    std::span<const std::weak_ptr<Middleware>> remaining, PublishCall& call,
    const Middleware::Next& last) {
    if (remaining.empty()) return last();
    const auto middleware = remaining.front().lock();
    if (!middleware)
        throw middleware_error(
            call, ErrorCode::closed, "the publisher's broker was destroyed; nothing was written");
    bool called = false;
    middleware->publish(call, [&] {
        if (std::exchange(called, true))
            throw middleware_error(
                call, ErrorCode::invalid_config,
                "middleware called next twice: to retry a push, call push() again");
        publish_through(remaining.subspan(1), call, last);
    });
}

} // namespace

std::vector<Id> PublishMiddleware::run(PublishCall call, const Insert& insert) const {
    std::optional<std::vector<Id>> ids; // not call.ids, which middleware may change
    std::optional<Error> failure;
    publish_through(middleware_, call, [&] {
        try {
            ids = insert(call.options);
        } catch (const Error& error) {
            failure = error;
            throw;
        }
        call.ids = *ids;
    });
    if (ids) return std::move(*ids);
    // The details tell the caller whether the insert may have been committed after all.
    if (failure) throw Error(ErrorCode::publish, failure->text(), failure->details());
    throw middleware_error(
        call, ErrorCode::publish,
        "nothing was written, because middleware returned without a successful call of next");
}

} // namespace rowq::detail
