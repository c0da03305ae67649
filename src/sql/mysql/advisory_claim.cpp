// MySQL and MariaDB: the statements of the advisory lock form.
#include "sql/mysql/advisory_claim.hpp"

#include "sql/custom_sql.hpp"
#include "sql/mysql/catalog.hpp"
#include "sql/mysql/claim.hpp"

namespace rowq::detail::sql {

namespace {

// GET_LOCK takes 64 characters, and MySQL minds neither their case nor all that Unicode has: other names go by their hash. Short, since the
// server plans every copy of it anew for each claim.
std::string lock_name(const Table& table, const SqlBuilder& builder) {
    // The database's name may come in another character set than the key.
    const std::string name = "CONVERT(CONCAT(" + mysql_database(table) + ", '.', " +
                             builder.lock_key() + ") USING utf8mb4)";
    return "CASE WHEN CAST(" + name + " AS binary) = LEFT(LOWER(CONVERT(" + name +
           " USING ascii)), 64) THEN " + name + " ELSE SHA2(" + name + ", 256) END";
}

// Due rows with their locks, those that nobody holds. Few: all are read before the first is tried.
void free_keys(Writer& text, const Table& table, const SqlBuilder& builder) {
    text << "SELECT " << builder.column(Role::id) << " AS rowq_id, " << builder.lock_key()
         << " AS rowq_key, " << lock_name(table, builder) << " AS rowq_lock FROM "
         << builder.table_in_claim_order();
    builder.due(text, " WHERE ");
    text << " HAVING IS_USED_LOCK(rowq_lock) IS NULL ORDER BY " << builder.claim_order()
         << " LIMIT " << Parameter::limit;
}

// The session has these of the claim before.
Statement forget_found(const Dialect& dialect) {
    Writer text(dialect);
    text << "SET @rowq_id = NULL";
    return text.done();
}

// The first row whose key is free and, with it in hand, the row is too: still due under the same key by now, and locked by nobody. A key whose row is
// not to be had is let go of at once. Not by SET, which would lock all that it reads.
Statement find_free(const Dialect& dialect, const Table& table, const SqlBuilder& builder) {
    const auto& own = table.key_lock();
    Writer text(dialect);
    text << "SELECT rowq_id, rowq_lock FROM (";
    free_keys(text, table, builder);
    text << ") AS rowq_due WHERE CASE WHEN "
         << custom_lock(dialect, own.lock, "rowq_lock", "GET_LOCK(rowq_lock, 0) = 1")
         << " THEN COALESCE((SELECT 1 FROM " << builder.table() << " WHERE "
         << builder.column(Role::id) << " = rowq_id AND CAST(" << builder.lock_key()
         << " AS binary) = rowq_key";
    builder.due(text, " AND ");
    text << mysql_skipping << "), "
         << unlock_in_claim(dialect, own.unlock, "RELEASE_LOCK(rowq_lock)")
         << ") END LIMIT 1 INTO @rowq_id, @rowq_lock";
    return text.done();
}

Statement count_attempt(const Dialect& dialect, const SqlBuilder& builder) {
    Writer text(dialect);
    text << "UPDATE " << builder.table() << " SET " << builder.next_attempt() << " WHERE "
         << builder.column(Role::id) << " = @rowq_id";
    return text.done();
}

// Always a row: one that the update took out of a view's sight leaves its lock to be released.
Statement found_row(const Dialect& dialect, const SqlBuilder& builder, bool counted) {
    const auto columns = builder.results(counted ? 1 : 0);
    Writer text(dialect);
    text << "SELECT CASE WHEN @rowq_id IS NOT NULL THEN @rowq_lock END, " << expressions(columns)
         << " FROM (SELECT 1) AS rowq_one LEFT JOIN " << builder.table() << " ON "
         << builder.column(Role::id) << " = @rowq_id";
    auto meanings = outputs(columns);
    meanings.insert(meanings.begin(), Output::lock);
    return text.returns(std::move(meanings)).done();
}

// Where others were faster with all that were looked at, as many are told as may be looked at, so that the claim tries again.
Statement passed_over(const Dialect& dialect, const Table& table, const SqlBuilder& builder) {
    Writer text(dialect);
    text << "SELECT CASE WHEN EXISTS (";
    free_keys(text, table, builder);
    text << ") THEN " << Parameter::limit << " ELSE EXISTS (SELECT 1 FROM "
         << builder.pending_rows();
    builder.due(text, " WHERE ");
    text << ") END";
    return text.returns({Output::seen}).done();
}

Statement release(const Dialect& dialect) {
    Writer text(dialect);
    text << "DO RELEASE_LOCK(" << Parameter::lock << ")";
    return text.done();
}

} // namespace

void add_mysql_key_claims(
    Statements& statements, const Dialect& dialect, const Table& table, const SqlBuilder& builder) {
    statements.before_claim.push_back(forget_found(dialect));
    statements.before_claim.push_back(find_free(dialect, table, builder));
    if (table.has(Role::attempt))
        statements.before_claim.push_back(count_attempt(dialect, builder));
    statements.claim = found_row(dialect, builder, table.has(Role::attempt));
    if (table.has(Role::attempt)) {
        statements.lock_next = {
            forget_found(dialect), find_free(dialect, table, builder),
            found_row(dialect, builder, false)};
        statements.take = builder.count_attempt();
    }
    statements.passed_over = passed_over(dialect, table, builder);
    statements.unlock = table.key_lock().unlock.empty()
                            ? release(dialect)
                            : custom_unlock(dialect, table.key_lock().unlock);
}

} // namespace rowq::detail::sql
