// Keeps the history of a broker's runs. See README.md.
#pragma once

#include "features/control/feature.hpp"
#include "features/history/recorder.hpp"

namespace rowq::detail::history {

// Gives the subscriptions to each table one Recorder, and the table's agent the work of flushing and pruning.
class Feature final : public broker::Feature {
public:
    Feature(BrokerCore& core, control::Feature& control_tables);

    void extend(consume::SubscriptionConfig& config, const sql::Catalog& catalog) override;

private:
    BrokerCore& core_;
    std::map<std::string, std::shared_ptr<Recorder>> recorders_; // by table
};

} // namespace rowq::detail::history
