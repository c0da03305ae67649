// expect: the first argument is no rowq::Session: include the header for your client
#include <rowq/json.hpp>
#include <rowq/rowq.hpp>

struct Email {
    static constexpr rowq::JobType job_type{.kind = "email"};
    int to = 0;
};
NLOHMANN_DEFINE_TYPE_NON_INTRUSIVE_WITH_DEFAULT(Email, to)

struct sqlite3;

void push(const rowq::Publisher<>& publisher, sqlite3* db) { publisher.push(db, Email{}); }
