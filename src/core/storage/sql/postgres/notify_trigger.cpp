// DDL for insert notifications: one trigger per table and one shared function per schema.
#include "core/storage/sql/postgres/notify_trigger.hpp"

#include "core/storage/sql/text.hpp"

namespace rowq::detail::sql {

// A channel's name has at most 63 bytes.
std::string postgres_channel(const std::string& name) {
    return "CASE WHEN octet_length(CAST(" + name + " AS text)) <= 63 THEN " + name +
           " ELSE 'rowq.' || to_hex(hashtextextended(" + name + ", 0)) END";
}

// An existing function is kept, because only its owner may replace it. The trigger fires once per
// statement and notifies each queue once. It sends an empty payload, meaning all queues, if there
// are many queues or a name is long: an oversized payload would fail the insert.
std::string postgres_notify_trigger_ddl(const Dialect& dialect, std::string_view table) {
    const auto dot = table.rfind('.');
    const std::string schema(dot == std::string_view::npos ? "" : table.substr(0, dot + 1));
    const std::string function = dialect.quote_table(schema + "rowq_announce");
    const std::string name = dialect.quote_table(table);
    return "DO $rowq$\n"
           "BEGIN\n"
           "    PERFORM pg_advisory_xact_lock(hashtextextended('rowq init', 0));\n"
           "    IF to_regprocedure(" +
           literal(function + "()") +
           ") IS NULL THEN\n"
           "    CREATE FUNCTION " +
           function +
           "() RETURNS trigger LANGUAGE plpgsql AS $announce$\n"
           "    DECLARE\n"
           "        queues text[];\n"
           "        qualified text := TG_TABLE_SCHEMA || '.' || TG_TABLE_NAME;\n"
           "    BEGIN\n"
           "        SELECT array_agg(queue) INTO queues"
           " FROM (SELECT DISTINCT queue FROM rowq_new LIMIT 101) AS rowq_queues;\n"
           "        IF cardinality(queues) > 100 THEN queues := ARRAY['']; END IF;\n"
           "        PERFORM pg_notify(" +
           postgres_channel("qualified") +
           ", CASE WHEN octet_length(name) > 100 THEN ''"
           " ELSE name END) FROM unnest(queues) AS rowq_queue(name);\n"
           "        RETURN NULL;\n"
           "    END\n"
           "    $announce$;\n"
           "    END IF;\n"
           "    IF NOT EXISTS (SELECT 1 FROM pg_trigger WHERE tgname = 'rowq_announce'"
           " AND tgrelid = CAST(" +
           literal(name) +
           " AS regclass)) THEN\n"
           "        CREATE TRIGGER rowq_announce AFTER INSERT ON " +
           name + " REFERENCING NEW TABLE AS rowq_new FOR EACH STATEMENT EXECUTE FUNCTION " +
           function +
           "();\n"
           "    END IF;\n"
           "END\n"
           "$rowq$";
}

} // namespace rowq::detail::sql
