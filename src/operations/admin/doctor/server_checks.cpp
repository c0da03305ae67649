// Checks the server and the way to it.
#include "core/engine/preflight/topology.hpp"
#include "core/foundation/base/value_conversions.hpp"
#include "operations/admin/doctor/examination.hpp"

#include <rowq/clock.hpp>
#include <rowq/internal/text.hpp>

#include <fmt/format.h>

#include <filesystem>
#include <utility>

namespace rowq::detail::admin {

void check_read_only_server(Examination& exam) {
    const auto statement = exam.described().dialect.read_only();
    if (!statement || exam.read(statement->text()).rows() == 0) return;
    exam.add(
        {"read_only_server",
         Severity::warning,
         "the server or this user's sessions are read-only, so workers cannot use this connection",
         {{"database", exam.database().name()}},
         "connect to the primary; most of these checks see only the server that they run on"});
}

// What the startup checks refuse on the cluster, and TiDB as a whole, is an invalid_setup.
void check_cluster(Examination& exam) {
    const auto cluster = exam.database().cluster();
    if (cluster.kind == db::ClusterKind::none || cluster.kind == db::ClusterKind::tidb) return;
    Finding finding{
        "cluster",
        Severity::info,
        "one node accepts writes, so all features work",
        {{"topology", std::string(preflight::cluster_name(cluster.kind))}}};
    if (cluster.several_writers()) {
        finding.message =
            "every node accepts writes, so workers need leases and cannot use ordered delivery";
        finding.fix =
            "for the other features, send all writes to one node, and use a connection URL with "
            "one host and single_writer=true";
    } else if (cluster.is_multi_primary()) {
        finding.message =
            "every node accepts writes, and rowq relies on single_writer=true without checking it";
        finding.fix =
            "make sure that all processes use the same node, and that a switch to another node "
            "closes the old connections";
    }
    if (cluster.is_multi_primary() && cluster.routing == db::WriteRouting::one_of_several_hosts)
        finding.evidence.push_back({"single_writer", "ignored, because the URL has several hosts"});
    exam.add(std::move(finding));
}

// The startup checks reject advisory locks behind a pooler, which is an invalid_setup.
void check_pooler(Examination& exam) {
    if (!exam.database().server().shares_sessions) return;
    exam.add(
        {"transaction_pooler",
         Severity::info,
         "the connection goes through a pooler that may share sessions, so workers poll instead of being "
         "notified, cannot keep prepared statements, and cannot use advisory locks",
         {{"database", exam.database().name()}},
         "connect workers directly, or use session pooling and add pool_mode=session to the connection URL"});
}

void check_transport(Examination& exam) {
    using enum db::Server::Transport;
    const auto server = exam.database().server();
    if (server.transport == local || server.transport == verified_tls) return;
    exam.add(
        {"unverified_tls",
         Severity::warning,
         fmt::format(
             "the connection to a remote server {}, so an attacker on the network can read and add jobs",
             server.transport == plaintext ? "does not use TLS"
                                           : "uses TLS without verifying the server's identity"),
         {{"database", exam.database().name()}},
         server.kind == db::Kind::postgres
             ? "add sslmode=verify-full and sslrootcert=FILE to the connection URL"
             : "add ssl_mode=verified, and for a private CA ssl_ca=FILE, to the connection URL"});
}

// Only a warning, because workers may run on other hosts or use the database's clock.
void check_clock(Examination& exam) {
    const auto clock = exam.database().timeline().apply_to(std::make_shared<const Clock>());
    for (const auto& skew : exam.subscription().checks().check_clock(*clock))
        exam.add({"clock_skew", Severity::warning, skew.message, {}, skew.hint});
}

void check_session_timeouts(Examination& exam) {
    add_startup_findings(
        exam, "session_timeout", exam.subscription().checks().check_session_timeouts());
}

void check_session_visibility(Examination& exam) {
    const auto select = exam.queries().hidden_sessions();
    if (!select) return;
    for (const auto& grant : exam.read(*select).values)
        exam.skip(
            "statements, lock_waits, locked_rows and old_transactions see only this user's sessions",
            as_text(grant).value_or(""));
}

void check_statements(Examination& exam) {
    if (const auto probe = exam.queries().statement_waits(
            exam.described(), exam.options(), sql::LockWaits::excluded))
        exam.add(*probe);
}

void check_sqlite_permissions(Examination& exam) {
    using std::filesystem::perms;
    const auto path = sqlite_path(exam);
    if (path.empty()) return;
    std::string open_files;
    for (const auto& file : {path, path + "-wal", path + "-shm"}) {
        const auto status = std::filesystem::status(file);
        if (exists(status) && (status.permissions() & perms::others_write) != perms::none)
            open_files += " " + shell_word(file);
    }
    if (open_files.empty()) return;
    exam.add(
        {sql::problems::public_write_access.code,
         Severity::warning,
         "every user of this host can write the database, and so can add, change or delete jobs",
         {{"file", path}},
         "chmod o-w" + open_files});
}

void check_sqlite_wal(Examination& exam) {
    const auto path = sqlite_path(exam);
    const auto bytes = path.empty() ? 0 : sqlite_wal_bytes(path);
    if (bytes <= sql::threshold::sqlite_wal_bytes) return;
    exam.add(
        {"wal_growth",
         Severity::warning,
         "the write-ahead log is large, usually because a long read blocks checkpoints, which "
         "slows all reads",
         {{"file", path + "-wal"}, {"size", fmt::format("{} MB", bytes >> 20)}},
         "end long read transactions, then run: PRAGMA wal_checkpoint(TRUNCATE)"});
}

} // namespace rowq::detail::admin
