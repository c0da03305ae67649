// A Relay in front of a test database.
#pragma once

#include "support/databases.hpp"
#include "support/postgres_driver.hpp"
#include "support/relay.hpp"

#include <string>

namespace rowq::test {

class RelayTo : public Relay {
public:
    explicit RelayTo(const TestDatabase& database) : RelayTo(database.url()) {}
    explicit RelayTo(const std::string& url) : Relay(host_of(url), port_of(url)), url_(url) {}

    // The connection URL that reaches the database through this relay.
    [[nodiscard]] std::string url() const { return url_with(host_and_port()); }

    // The same URL with another host, or a list of hosts. Of its options, only pool_mode and the search path stay.
    [[nodiscard]] std::string url_with(const std::string& hosts) const {
        const auto user = url_.find('@') + 1;
        const auto path = url_.substr(url_.find('/', user));
        auto url = url_.substr(0, user) + hosts + path.substr(0, path.find('?'));
        for (const std::string name : {"pool_mode", "options"}) {
            const auto start = path.find(name + "=");
            if (start == std::string::npos) continue;
            url += url.find('?') == std::string::npos ? '?' : '&';
            url += path.substr(start, path.find('&', start) - start);
        }
        return url;
    }

private:
    static std::string host_of(const std::string& url) {
        if (auto host = option_of(url, "host"); !host.empty()) return host;
        return "127.0.0.1";
    }

    static std::string port_of(const std::string& url) {
        if (auto port = option_of(url, "port"); !port.empty()) return port;
        const auto colon = url.find(':', url.find('@'));
        return url.substr(colon + 1, url.find('/', colon) - colon - 1);
    }

    std::string url_;
};

} // namespace rowq::test
