// Processes declare limits, schedules and death hooks in their code, and during a deploy they disagree. One
// rule decides: the most recently started live declarer wins, and an operator's setting overrides it.
//
// A heartbeat lists the declarations of its process as *digests*, which are hashes of the definitions. The
// stored row has the digest of the declaration from which it comes, or NULL if an operator has set it.
// An empty digest matches no declaration, so the winner replaces that row.
#pragma once

#include <rowq/job_info.hpp>

#include <map>
#include <span>
#include <string>
#include <tuple>

namespace rowq::detail::control {

// A *subject* names what is declared; see WorkerInfo::declarations.
using DigestsBySubject = std::map<std::string, std::string>;

// Null if none of the live workers declares the subject. One that is shutting down no longer counts.
[[nodiscard]] inline const WorkerInfo* newest_declarer(
    std::span<const WorkerInfo> live, const std::string& subject) {
    const WorkerInfo* newest = nullptr;
    for (const auto& worker : live) {
        if (worker.stopping || !worker.declarations.contains(subject)) continue;
        if (newest == nullptr ||
            std::tie(worker.declared_at, worker.id) > std::tie(newest->declared_at, newest->id))
            newest = &worker;
    }
    return newest;
}

} // namespace rowq::detail::control
