// Turns jobs into messages.
#pragma once

#include <rowq/relay.hpp>

#include <set>
#include <vector>

namespace rowq::relay {

// A delivery shows other columns than the payload only as headers. So the mapping adds the columns
// that it needs to the description, and leaves them out of the messages. Immutable.
class Mapping {
public:
    // Returns a column of one row as text, which is empty for NULL.
    using ColumnReader = std::function<std::string(const std::string& column)>;

    // Throws Error `invalid_config` for an invalid template.
    Mapping(const AnyTable& table, const Options& options);

    // The description and the order to subscribe with.
    [[nodiscard]] const Table<void>& table() const noexcept { return table_; }
    [[nodiscard]] Ordering order() const noexcept { return order_; }

    [[nodiscard]] TopicPattern topic_pattern() const;
    [[nodiscard]] std::optional<std::string> key_of(const Delivery& job) const;
    // Throws Rejection if a column of the topic is empty.
    [[nodiscard]] std::string topic_of(const ColumnReader& value_of) const;
    // Throws Rejection if the row makes no message.
    [[nodiscard]] Message message_of(
        const Delivery& job, const std::optional<std::string>& payload) const;

private:
    struct TopicPart {
        std::string text;
        std::string column; // follows the text; may be empty
    };

    void parse_topic(const AnyTable& table, std::string_view topic);
    void read_column(const AnyTable& table, const std::string& column);
    [[nodiscard]] std::string id_of(
        const Delivery& job, const Message& message, std::string_view created_at) const;

    Table<void> table_;
    std::string name_;
    std::string created_at_; // the column, if there is one
    Ordering order_;
    bool has_debezium_layout_;
    std::vector<TopicPart> topic_;
    std::set<std::string> added_columns_;
};

} // namespace rowq::relay
