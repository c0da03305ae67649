#pragma once

#include <rowq/json.hpp>
#include <rowq/rowq.hpp>

#include <chrono>
#include <functional>
#include <string>

struct Welcome {
    static constexpr rowq::JobType job_type{.kind = "welcome"};
    std::string user;
};
NLOHMANN_DEFINE_TYPE_NON_INTRUSIVE_WITH_DEFAULT(Welcome, user)

struct Email {
    static constexpr rowq::JobType job_type{.kind = "email", .max_attempts = 5};
    std::string to;
    std::string text;
};
NLOHMANN_DEFINE_TYPE_NON_INTRUSIVE_WITH_DEFAULT(Email, to, text)

using Mailer = std::function<void(const Email&)>;

inline rowq::Kinds handlers(const rowq::Publisher<>& publisher, const Mailer& send) {
    const auto welcome = [publisher](const Welcome& job, rowq::Tx& tx) {
        publisher.push(tx, Email{job.user, "Welcome!"});
        publisher.push(tx, Email{job.user, "Some tips"}, {.delay = std::chrono::hours(24)});
    };
    return rowq::Kinds{welcome, send};
}
