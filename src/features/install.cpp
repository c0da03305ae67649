// The features of rowq::rowq. Each may use those before it.
#include "features/control/feature.hpp"
#include "features/cron/feature.hpp"
#include "features/history/feature.hpp"
#include "features/limits/feature.hpp"
#include "features/unique/feature.hpp"
#include "features/workflow/feature.hpp"
#include "features/workflow/sql/steps.hpp"

namespace rowq::detail::broker {

void install_features(BrokerCore& core) {
    auto& control_tables = core.install<control::Feature>();
    core.install<history::Feature>(control_tables);
    core.install<limits::Feature>(control_tables);
    core.install<unique::Feature>(&sql::select_any_step);
    core.install<workflow::Feature>(control_tables);
    core.install<cron::Feature>(control_tables);
}

} // namespace rowq::detail::broker
