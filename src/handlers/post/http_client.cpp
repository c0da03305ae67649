#include "handlers/post/http_client.hpp"

#include "handlers/post/header_fields.hpp"
#include "handlers/usage_error.hpp"

#include <rowq/internal/certificates.hpp>
#include <rowq/internal/text.hpp>

#include <curl/curl.h>
#include <fmt/format.h>
#include <openssl/evp.h>

#include <algorithm>
#include <array>
#include <cstdlib>
#include <new>
#include <sstream>
#include <stdexcept>
#include <utility>

namespace rowq::handlers::post {

namespace {

// The state of one request, for libcurl's callbacks.
struct Transfer {
    const std::function<bool()>& should_abort;
    std::size_t max_body;
    Reply reply = {};
    // libcurl reports no error if the connection is closed among the headers.
    bool has_all_headers = false;

    static std::size_t on_header(char* data, std::size_t, std::size_t size, void* self) try {
        auto& transfer = *static_cast<Transfer*>(self);
        const std::string_view line(data, size);
        if (line.starts_with("HTTP/")) transfer.has_all_headers = false; // as after a 1xx response
        if (line == "\r\n" || line == "\n") transfer.has_all_headers = true;
        if (const auto value = field_value(line, "retry-after"))
            transfer.reply.retry_after = *value;
        return size;
    } catch (const std::bad_alloc&) {
        return 0;
    }

    // Reads on beyond `max_body`, because only its end shows that a response is complete.
    static std::size_t on_body(char* data, std::size_t, std::size_t size, void* self) try {
        auto& transfer = *static_cast<Transfer*>(self);
        auto& body = transfer.reply.body;
        body.append(data, std::min(size, transfer.max_body - body.size()));
        return size;
    } catch (const std::bad_alloc&) {
        return 0;
    }

    // libcurl calls this before it sends a request, on a new connection or on one that it reuses.
    static int on_connected(void* self, char*, char*, int, int) {
        static_cast<Transfer*>(self)->reply.connected = true;
        return CURL_PREREQFUNC_OK;
    }

    static int on_progress(void* self, curl_off_t, curl_off_t, curl_off_t, curl_off_t) {
        return static_cast<Transfer*>(self)->should_abort() ? 1 : 0;
    }
};

template <class T>
void set_curl_option(CURL* handle, CURLoption option, T value) {
    if (const CURLcode code = curl_easy_setopt(handle, option, value); code != CURLE_OK)
        throw std::runtime_error(fmt::format(
            "libcurl rejects option {}: {}", static_cast<int>(option), curl_easy_strerror(code)));
}

// Fills in the transfer's reply, apart from its status.
void perform_transfer(CURL* handle, Transfer& transfer) {
    std::array<char, CURL_ERROR_SIZE> error{};
    for (const auto option :
         {CURLOPT_PREREQDATA, CURLOPT_HEADERDATA, CURLOPT_WRITEDATA, CURLOPT_XFERINFODATA})
        set_curl_option(handle, option, &transfer);
    set_curl_option(handle, CURLOPT_ERRORBUFFER, error.data());
    set_curl_option(handle, CURLOPT_NOPROGRESS, 0L);
    const CURLcode code = curl_easy_perform(handle);
    // libcurl may use these two while it closes the connection later.
    set_curl_option(handle, CURLOPT_NOPROGRESS, 1L);
    set_curl_option(handle, CURLOPT_ERRORBUFFER, static_cast<char*>(nullptr));
    if (code == CURLE_OK) return;
    transfer.reply.aborted = code == CURLE_ABORTED_BY_CALLBACK;
    transfer.reply.timed_out = code == CURLE_OPERATION_TIMEDOUT;
    transfer.reply.error = error[0] != '\0' ? error.data() : curl_easy_strerror(code);
}

auto curl_list_of(std::span<const std::string> lines) {
    std::unique_ptr<curl_slist, void (*)(curl_slist*)> list(nullptr, curl_slist_free_all);
    for (const auto& line : lines) {
        auto* head = curl_slist_append(list.get(), line.c_str());
        if (head == nullptr) throw std::bad_alloc();
        if (!list) list.reset(head);
    }
    return list;
}

void check_post_url(const std::string& url) {
    if (!url.starts_with("http://") && !url.starts_with("https://"))
        throw UsageError("the URL to post to must start with http:// or https://");
    if (on_one_line(url) != url)
        throw UsageError(
            "the URL to post to contains a control character, such as a carriage return: remove it");
    const std::unique_ptr<CURLU, void (*)(CURLU*)> parts(curl_url(), curl_url_cleanup);
    if (const auto code = curl_url_set(parts.get(), CURLUPART_URL, url.c_str(), 0);
        code != CURLUE_OK)
        throw UsageError(fmt::format(
            "the URL to post to is malformed ({}); percent-encode special characters",
            curl_url_strerror(code)));
}

// Returns an empty string if the URL has no such part.
std::string part_of_url(const char* url, CURLUPart which, unsigned flags) {
    const std::unique_ptr<CURLU, void (*)(CURLU*)> parts(curl_url(), curl_url_cleanup);
    char* found = nullptr;
    if (curl_url_set(
            parts.get(), CURLUPART_URL, url, CURLU_GUESS_SCHEME | CURLU_NON_SUPPORT_SCHEME) !=
            CURLUE_OK ||
        curl_url_get(parts.get(), which, &found, flags) != CURLUE_OK)
        return "";
    const std::unique_ptr<char, void (*)(void*)> owned(found, curl_free);
    return found;
}

// Adds the user, the password, and the token of basic authentication that libcurl makes of them.
void add_login(std::vector<std::string>& credentials, const char* url) {
    const auto user = part_of_url(url, CURLUPART_USER, CURLU_URLDECODE);
    const auto password = part_of_url(url, CURLUPART_PASSWORD, CURLU_URLDECODE);
    if (user.empty() && password.empty()) return;
    const auto login = user + ":" + password;
    std::vector<unsigned char> token(login.size() * 2 + 4);
    const int size = EVP_EncodeBlock(
        token.data(), reinterpret_cast<const unsigned char*>(login.data()),
        static_cast<int>(login.size()));
    credentials.insert(credentials.end(), {user, password});
    credentials.emplace_back(token.begin(), token.begin() + size);
}

} // namespace

std::vector<std::string> HttpClient::credentials() const {
    constexpr std::size_t min_path_token = 12;
    const char* const url = config_.url.c_str();
    std::vector<std::string> found;
    add_login(found, url);
    for (const char* name :
         {"http_proxy", "https_proxy", "HTTPS_PROXY", "all_proxy", "ALL_PROXY"}) {
        if (const char* proxy = std::getenv(name)) add_login(found, proxy);
    }
    for (const unsigned flags : {0U, unsigned{CURLU_URLDECODE}}) {
        std::istringstream query(part_of_url(url, CURLUPART_QUERY, flags));
        for (std::string field; std::getline(query, field, '&');)
            found.push_back(field.substr(field.find('=') + 1)); // all of it if it has no name
        std::istringstream path(part_of_url(url, CURLUPART_PATH, flags));
        for (std::string segment; std::getline(path, segment, '/');) {
            if (segment.size() >= min_path_token) found.push_back(segment);
        }
    }
    return found;
}

HttpClient::HttpClient(Config config) : config_(std::move(config)) {
    if (curl_global_init(CURL_GLOBAL_DEFAULT) != CURLE_OK)
        throw std::runtime_error("libcurl cannot be initialized");
    check_post_url(config_.url);
    idle_.push_back(take_handle()); // reports an unsupported option at startup
}

HttpClient::Handle HttpClient::take_handle() {
    if (const std::lock_guard lock(mutex_); !idle_.empty()) {
        auto handle = std::move(idle_.back());
        idle_.pop_back();
        return handle;
    }
    return new_handle();
}

HttpClient::Handle HttpClient::new_handle() const {
    Handle handle(curl_easy_init(), curl_easy_cleanup);
    if (!handle) throw std::bad_alloc();
    const auto set = [&](CURLoption option, auto value) {
        set_curl_option(handle.get(), option, value);
    };
    set(CURLOPT_URL, config_.url.c_str());
    set(CURLOPT_NOSIGNAL, 1L);
    set(CURLOPT_TCP_KEEPALIVE, 1L);
    set(CURLOPT_TIMEOUT_MS, std::max<long>(config_.timeout.count(), 1)); // 0 would mean none
    set(CURLOPT_CONNECTTIMEOUT, static_cast<long>(connect_timeout.count()));
    set(CURLOPT_PREREQFUNCTION, &Transfer::on_connected);
    set(CURLOPT_HEADERFUNCTION, &Transfer::on_header);
    set(CURLOPT_WRITEFUNCTION, &Transfer::on_body);
    set(CURLOPT_XFERINFOFUNCTION, &Transfer::on_progress);
    const auto store =
        config_.ca_file ? CertificateStore{*config_.ca_file, {}} : system_certificates();
    if (config_.ca_file || !store.file.empty() || !store.directory.empty())
        set(CURLOPT_CAINFO, config_.ca_file || !store.file.empty() ? store.file.c_str() : nullptr);
    // Otherwise libcurl keeps its own directory, which may have authorities that the file lacks.
    if (config_.ca_file || !store.directory.empty())
        set(CURLOPT_CAPATH, config_.ca_file ? nullptr : store.directory.c_str());
    return handle;
}

Reply HttpClient::post(
    std::span<const std::string> headers, std::string_view body, std::size_t max_body,
    const std::function<bool()>& should_abort) {
    Transfer transfer{should_abort, max_body};
    const auto list = curl_list_of(headers);
    auto handle = take_handle();
    const auto set = [&](CURLoption option, auto value) {
        set_curl_option(handle.get(), option, value);
    };
    set(CURLOPT_HTTPHEADER, list.get());
    set(CURLOPT_POSTFIELDS, body.empty() ? "" : body.data());
    set(CURLOPT_POSTFIELDSIZE_LARGE, static_cast<curl_off_t>(body.size()));
    perform_transfer(handle.get(), transfer);

    Reply& reply = transfer.reply;
    curl_easy_getinfo(handle.get(), CURLINFO_RESPONSE_CODE, &reply.status);
    if (reply.status < 200) reply.status = 0;
    if (reply.error.empty() && (reply.status == 0 || !transfer.has_all_headers))
        reply.error = "the response ended before its final status and headers";
    const std::lock_guard lock(mutex_);
    idle_.push_back(std::move(handle));
    return std::move(reply);
}

std::string HttpClient::probe(const std::function<bool()>& should_abort) const {
    Transfer transfer{should_abort, 0};
    const auto handle = new_handle();
    set_curl_option(handle.get(), CURLOPT_CONNECT_ONLY, 1L);
    perform_transfer(handle.get(), transfer);
    return transfer.reply.error;
}

} // namespace rowq::handlers::post
