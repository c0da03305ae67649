// A job from before a struct had a member still runs. Binary payloads need a binary column.
#include "support/example_db.hpp"

#include <rowq/json.hpp>
#include <rowq/rowq.hpp>

#include <string>

// begin: json
struct Email {
    static constexpr rowq::JobType job_type{.kind = "email"};
    std::string to;
    std::string language = "en"; // added later, so older jobs get this value
};
NLOHMANN_DEFINE_TYPE_NON_INTRUSIVE_WITH_DEFAULT(Email, to, language)
// end: json

int main() {
    rowq::Broker broker{support::url};
    const auto jobs = rowq::create_standard_table(broker);
    support::sql(R"(INSERT INTO rowq_jobs (kind, payload) VALUES ('email', '{"to": "ada"}'))");
    std::string language;
    broker.subscribe(jobs, [&](const Email& email) { language = email.language; }).drain();

    // begin: binary
    const auto images =
        rowq::create_standard_table(broker, {.name = "image_jobs", .binary_payload = true});
    const rowq::Bytes header{std::byte{0x89}, std::byte{'P'}, std::byte{'N'}, std::byte{'G'}};
    rowq::Publisher<rowq::Bytes>{broker, images, "thumbnails"}.push(header);
    // end: binary
    rowq::Bytes received;
    broker.subscribe(images, "thumbnails", [&](const rowq::Bytes& bytes) { received = bytes; })
        .drain();

    broker.run();
    support::expect(language == "en", "the old job got the default");
    support::expect(received == header, "the bytes are unchanged");
}
