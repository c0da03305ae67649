// The main header: table descriptions, brokers, publishers, administration and JSON codecs.
#pragma once

#include <rowq/admin.hpp>
#include <rowq/broker.hpp>
#include <rowq/config.hpp>
#include <rowq/control.hpp>
#include <rowq/json.hpp>
#include <rowq/publisher.hpp>
#include <rowq/receiver.hpp>
#include <rowq/standard_table.hpp>
#include <rowq/workflow.hpp>
