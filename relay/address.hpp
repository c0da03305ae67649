// What the sinks have in common: their URL, secret and certificates.
#pragma once

#include <rowq/relay.hpp>

#include <vector>

namespace rowq::relay {

// Owns an object of a C library.
template <auto destroy>
struct Destroy {
    void operator()(auto* object) const noexcept { destroy(object); }
};
template <class T, auto destroy>
using Owned = std::unique_ptr<T, Destroy<destroy>>;

// Validated SinkOptions. No error quotes the URL or the secret. It is exported for the sinks' libraries.
class ROWQ_API Address {
public:
    struct Scheme {
        std::string_view name;
        int port;
    };
    struct Host {
        std::string name; // without brackets
        int port;
        std::string with_port;
    };

    // `product` names the message broker in errors. Throws Error `invalid_config`.
    Address(std::string_view product, Scheme plain, Scheme secure, SinkOptions given);

    // Reads the secret anew. Empty if there is none.
    [[nodiscard]] std::string secret() const;
    [[nodiscard]] std::string host_list() const;
    // Tries the hosts in order until `open` does not throw. Otherwise calls unavailable().
    void connect(const std::function<void(const Host&)>& open) const;

    [[noreturn]] void invalid(std::string_view problem) const;
    [[noreturn]] void unavailable(std::string_view reason) const;

    SinkOptions options;
    bool tls = false;
    std::string user;
    std::vector<Host> hosts;
    std::string path; // without the slash
    std::map<std::string, std::string> parameters;

private:
    void parse(std::string_view rest, int default_port);
    [[nodiscard]] Host parse_host(std::string_view text, int default_port) const;
    [[nodiscard]] std::string unescaped(std::string_view text) const;
    [[nodiscard]] std::string read_file(const std::string& file, const std::string& what) const;

    std::string product_;
    std::string password_; // from the URL or the variable
};

} // namespace rowq::relay
