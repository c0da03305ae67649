// An observer that remembers everything it was told.
#pragma once

#include <rowq/observer.hpp>

#include <cstddef>
#include <functional>
#include <mutex>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace rowq::test {

// An event that outlives its call.
struct RecordedEvent {
    Event::Kind kind = Event::Kind::opened;
    std::string subscription;
    std::string table;
    std::string row; // as people write the id; empty: none
    int attempt = 0;
    std::size_t count = 0;
    std::optional<Outcome> outcome;
    std::string text;
    std::optional<Error> error;
};

class Recorder final : public Observer {
public:
    using Kind = Event::Kind;

    void on(const Event& event) noexcept override;

    [[nodiscard]] std::vector<RecordedEvent> all() const;
    [[nodiscard]] std::vector<RecordedEvent> all(Kind kind) const;
    [[nodiscard]] std::size_t count(Kind kind) const { return all(kind).size(); }

    // Settlements by this outcome.
    [[nodiscard]] std::size_t settled(Outcome::Kind outcome) const;

    // Errors with this code.
    [[nodiscard]] std::vector<RecordedEvent> errors(ErrorCode code) const;

    // Whether a text of this kind had these words.
    [[nodiscard]] bool has_said(Kind kind, std::string_view words) const;

    // Everything that went wrong, one a line, for a test's message.
    [[nodiscard]] std::string troubles() const;

private:
    mutable std::mutex mutex_;
    std::vector<RecordedEvent> told_;
};

} // namespace rowq::test
