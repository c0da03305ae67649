// expect: lvalue reference
#include <rowq/rowq.hpp>

void configure(const rowq::Subscription& subscription) { auto& dangling = subscription.workers(2); }
