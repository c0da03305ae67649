#include "admin_session.hpp"

#include "connection_options.hpp"
#include "table_lookup.hpp"

namespace rowq::cli {

AdminSession::AdminSession(const GlobalOptions& globals)
    : broker(without_file_creation(globals.db), broker_options(globals)),
      admin(broker, describe(globals)) {}

} // namespace rowq::cli
