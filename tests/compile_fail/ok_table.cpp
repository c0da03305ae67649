// Valid constexpr descriptions for every role, claim strategy and mode. This file must compile.
#include <rowq/rowq.hpp>

#include <string>

struct Transfer {
    long long id = 0;
    long long cents = 0;
    std::string note;
};

constexpr auto leases = rowq::table("app.jobs")
                            .id("id", rowq::generated)
                            .queue("queue")
                            .priority("priority", rowq::generated)
                            .due_at("retry_after", rowq::generated)
                            .attempt("attempt", rowq::generated)
                            .locked_until("locked_until")
                            .processed_at("processed_at")
                            .partition_key("customer", rowq::generated)
                            .headers("headers", rowq::generated)
                            .payload("payload");

constexpr auto rows = rowq::table<Transfer>("transfers")
                          .id("id", &Transfer::id, rowq::generated)
                          .column("cents", &Transfer::cents)
                          .partition_key("note", &Transfer::note, rowq::generated);

constexpr auto keys = rowq::table("jobs").id("id").payload("payload").lock_key("{a}-{b}");

constexpr auto apart = rowq::table("jobs").id("id").isolation(rowq::Isolation::serializable);
constexpr auto in_order = rowq::table("jobs")
                              .id("id")
                              .queue("q")
                              .isolation(rowq::Isolation::read_committed)
                              .order(rowq::Ordering::queue_relaxed);

static_assert(rowq::detail::Access::description(leases).count == 10);
static_assert(rows.row_mode && !keys.row_mode);
