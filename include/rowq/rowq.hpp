// The main header: table descriptions, brokers, publishers and JSON codecs.
#pragma once

#include <rowq/broker.hpp>
#include <rowq/control.hpp>
#include <rowq/json.hpp>
#include <rowq/publisher.hpp>
