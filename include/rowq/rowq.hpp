// The main header: what a publisher and a worker need.
//
// For JSON payloads, add <rowq/json.hpp>. Results and steps are in <rowq/workflow.hpp>, administration
// is in <rowq/admin.hpp>, and the configuration file is in <rowq/config.hpp>.
#pragma once

#include <rowq/broker.hpp>
#include <rowq/limit.hpp>
#include <rowq/publisher.hpp>
#include <rowq/schedule.hpp>
#include <rowq/standard_table.hpp>
