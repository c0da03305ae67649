// Finds the line of an error that names its cause, and the words of that line that do not vary from
// job to job. The text is untrusted, so the work is linear in its length.
#include "core/foundation/base/colour_codes.hpp"

#include <rowq/internal/text.hpp>

#include <fmt/format.h>

#include <algorithm>
#include <cstdint>
#include <initializer_list>

namespace rowq::detail::error_text { namespace {

using Text = std::string_view;
using Texts = std::initializer_list<Text>;
constexpr auto nowhere = Text::npos;

constexpr std::size_t max_cause_bytes = 1'000;
// shortened_error() writes the cause, then this mark, then an excerpt.
constexpr Text excerpt_mark = "\n[excerpt]\n";

bool is_digit(char c) { return c >= '0' && c <= '9'; }
bool is_upper(char c) { return c >= 'A' && c <= 'Z'; }
bool is_lower(char c) { return c >= 'a' && c <= 'z'; }
bool is_ascii(char c) { return static_cast<unsigned char>(c) < 0x80U; }
bool is_alphanumeric(char c) { return is_lower(c) || is_upper(c) || is_digit(c) || !is_ascii(c); }
bool is_number(Text text) { return !text.empty() && std::ranges::all_of(text, is_digit); }

bool is_any(Text text, Texts choices) { return std::ranges::find(choices, text) != choices.end(); }
bool starts_with_any(Text text, Texts starts) {
    return std::ranges::any_of(starts, [&](Text start) { return text.starts_with(start); });
}
bool ends_with_any(Text text, Texts ends) {
    return std::ranges::any_of(ends, [&](Text end) { return text.ends_with(end); });
}
bool contains_any(Text text, Texts parts) {
    return std::ranges::any_of(parts, [&](Text part) { return text.find(part) != nowhere; });
}

Text trimmed(Text text, Text characters = " \t\r\n") {
    text.remove_prefix(std::min(text.find_first_not_of(characters), text.size()));
    return text.substr(0, text.find_last_not_of(characters) + 1);
}

// Returns what follows the first `mark`, or nothing.
Text after(Text text, Text mark) {
    const auto at = text.find(mark);
    return text.substr(at == nowhere ? text.size() : at + mark.size());
}

std::string in_lower_case(Text text) {
    std::string result(text);
    for (char& c : result) c = is_upper(c) ? static_cast<char>(c - 'A' + 'a') : c;
    return result;
}

std::string cut_to(Text text, std::size_t max_bytes) {
    if (text.size() <= max_bytes) return std::string(text);
    return max_bytes < 3 ? std::string() : shortened(text, max_bytes - 3);
}

// True for "KeyError", "psycopg2.errors.UniqueViolation" and "Errno::ENOENT", but not "Notes.txt".
bool is_type_name(Text word) {
    const auto in_name = [](char c) {
        return is_alphanumeric(c) || Text("._:$\\").find(c) != nowhere;
    };
    const Text name = word.substr(word.find_last_of(".:\\") + 1);
    if (name.empty() || !is_upper(name[0]) || !std::ranges::all_of(word, in_name)) return false;
    if (ends_with_any(name, {"Error", "Exception"}) || contains_any(word, {"::"})) return true;
    return name.size() < word.size() && std::ranges::none_of(name, is_digit) &&
           std::ranges::any_of(name, is_lower) && std::ranges::count_if(name, is_upper) > 1;
}

// Returns the type with which a line such as "TypeError [CODE]: text" starts, or nothing.
Text exception_type(Text line) {
    Text word = line.substr(0, line.find(' '));
    if (word.ends_with(':'))
        word.remove_suffix(1);
    else if (word.size() < line.size() && !starts_with_any(line.substr(word.size()), {" [", " ("}))
        return {};
    return word == "panic" || is_type_name(word) ? word : Text();
}

// Removes what a runtime prints before an exception.
Text without_introduction(Text line) {
    if (line.starts_with("Exception in thread \"")) return after(line, "\" ");
    for (const Text start :
         {"Caused by: ", "[cause]: ", "cause: ", "Unhandled exception. ",
          "PHP Fatal error: ", "Uncaught ", "what(): "}) {
        if (line.starts_with(start)) line = trimmed(line.substr(start.size()));
    }
    return line;
}

// How likely a line outside a stack trace is to name the cause.
enum class Rank : std::uint8_t { none, noise, plain, trouble, error, trace };

Rank rank_of(Text line) {
    if (std::ranges::none_of(line, is_alphanumeric)) return Rank::none;
    if (!exception_type(line).empty()) return Rank::error;
    const auto text = in_lower_case(line);
    if (contains_any(line.substr(0, 48), {"INFO ", "INFO:", "DEBUG", "WARN", "NOTICE"}) ||
        contains_any(text, {"warning:", "[info]", "level=info", "level=warn", R"(":"info")"}) ||
        starts_with_any(
            text, {"detail:", "hint:", "context:", "statement:", "+ ", "node.js v", "exit status ",
                   "make: ***", "traceback (", "(use `node"}))
        return Rank::noise;
    if (contains_any(line, {"ERROR", "FATAL"}) || contains_any(text, {"error:", "fatal:"}))
        return Rank::error;
    const bool is_trouble = contains_any(
        text, {"error", "exception", "fail", "cannot", "can't", "could not", "unable", "denied",
               "refused", "not found", "no such", "invalid", "timed out", "timeout"});
    return is_trouble ? Rank::trouble : Rank::plain;
}

// Reads an error line by line. The last stack trace wins, because a program may have logged and
// survived earlier ones, and because Java, Node.js and Ruby print the root cause last.
class CauseFinder {
public:
    // The output of a command ends with its cause, whereas a message starts with it.
    CauseFinder(Text text, bool is_output) : is_output_(is_output) {
        for (std::size_t end = 0; line_at_ < text.size(); line_at_ = end + 1) {
            end = std::min(text.find('\n', line_at_), text.size());
            const Text line = text.substr(line_at_, std::min(end - line_at_, 2 * max_cause_bytes));
            if (line_at_ == 0 && text.substr(end).starts_with(excerpt_mark)) {
                cause_ = line;
                return;
            }
            read(without_colours(line));
        }
    }

    [[nodiscard]] std::string cause() const { return cut_to(cause_, max_cause_bytes); }
    [[nodiscard]] std::size_t offset() const noexcept { return cause_at_; }

private:
    void read(Text raw) {
        // Python draws a margin beside the members of an exception group.
        if (trimmed(raw).starts_with("| ")) raw = after(raw, "| ");
        const Text line = trimmed(raw);
        if (line.empty()) return;
        const bool indented = raw[0] == ' ' || raw[0] == '\t';
        if (read_python(line, indented) || read_ruby(line)) return;
        if ((indented && line.starts_with("at ")) || line.starts_with("#0 ")) return read_frame();

        const Text message = without_introduction(line);
        const bool is_exception = !exception_type(message).empty();
        if (follows_rust_panic_ ||
            starts_with_any(raw, {"panic: ", "fatal error: ", "Caused by: "}) ||
            line.starts_with("what(): ") ||
            (is_exception && starts_with_any(line, {"[cause]: ", "cause: "})))
            choose(message, Rank::trace);
        follows_rust_panic_ =
            line.starts_with("thread '") && line.ends_with(':') && contains_any(line, {"panicked"});

        // A message may have several lines, of which the first names the exception.
        if (is_exception && !indented) {
            heading_ = message;
        } else if (exception_type(heading_).empty() && line != "Stack trace:") {
            heading_ = indented ? Text() : message;
        }
        if (rank_ == Rank::trace) return;
        const Rank rank = std::min(rank_of(message), indented ? Rank::trouble : Rank::error);
        if (cause_.empty() || rank > rank_ || (rank == rank_ && is_output_ && !indented))
            choose(message, rank);
    }

    // The exception follows its frames. One that was raised `from` another names that one's type.
    bool read_python(Text line, bool indented) {
        if (line.starts_with("File \"") && contains_any(line, {"\", line "})) {
            in_python_frames_ = true;
        } else if (line.starts_with("The above exception was the direct cause")) {
            if (root_type_.empty() && rank_ == Rank::trace)
                root_type_ = cause_.substr(0, cause_.find_first_of(": "));
            is_chained_ = true;
        } else if (!in_python_frames_) {
            return false;
        } else if (!indented) {
            if (!is_chained_) root_type_.clear();
            choose(line, Rank::trace);
            if (!root_type_.empty()) cause_ += " (caused by " + root_type_ + ")";
            in_python_frames_ = is_chained_ = false;
        }
        return true;
    }

    // "job.rb:3:in 'run': text (Type)" is the exception, and "job.rb:9:in 'main'" a frame.
    bool read_ruby(Text line) {
        if (!contains_any(line, {":in `", ":in '"})) return false;
        const Text message = after(after(line, ":in "), "': ");
        if (message.empty()) {
            if (!line.starts_with("from ")) read_frame();
            return true;
        }
        const auto type = message.rfind(" (");
        choose(message, Rank::trace);
        if (type != nowhere && message.ends_with(')'))
            cause_ = fmt::format(
                "{}: {}", trimmed(message.substr(type), " ()"), message.substr(0, type));
        return true;
    }

    void read_frame() {
        if (!heading_.empty()) choose(heading_, Rank::trace);
        heading_.clear();
    }

    void choose(Text line, Rank rank) {
        cause_ = line;
        cause_at_ = line_at_;
        rank_ = rank;
    }

    const bool is_output_;
    std::size_t line_at_ = 0;
    std::string cause_;
    std::size_t cause_at_ = 0;
    Rank rank_ = Rank::none;
    std::string heading_; // the cause, if a stack frame follows
    std::string root_type_;
    bool in_python_frames_ = false;
    bool is_chained_ = false;
    bool follows_rust_panic_ = false;
};

// `rowq work` records how a command or a request ended, a colon, and its output.
struct ErrorParts {
    explicit ErrorParts(Text error) : body(error) {
        const auto colon = error.substr(0, 64).find(": ");
        if (colon == nowhere || error.find('\n') < colon ||
            !starts_with_any(
                error, {"exit status ", "killed by signal ", "timed out after ", "HTTP status ",
                        "the command "}))
            return;
        ending = error.substr(0, colon);
        body = error.substr(colon + 2);
    }
    [[nodiscard]] CauseFinder find() const {
        return {body, !ending.empty() && !ending.starts_with("HTTP")};
    }

    Text ending;
    Text body;
};

// Collects the words of a cause that are not values, such as ids, addresses, paths and times.
class StableWords {
public:
    explicit StableWords(Text line) : line_(line) {
        // The limit applies to the result, so that the length of a value does not move the cut.
        constexpr std::size_t max_bytes = 240;
        while (at_ < line_.size() && words_.size() < max_bytes) {
            if (in_word(line_[at_]))
                read_word();
            else
                read_punctuation();
        }
    }
    [[nodiscard]] const std::string& text() const noexcept { return words_; }

private:
    static bool in_word(char c) {
        return is_alphanumeric(c) || Text("._-+@/\\%$~").find(c) != nowhere;
    }

    void read_punctuation() {
        const Text rest = line_.substr(at_);
        if (rest.starts_with("=(")) return skip_to(line_.find(')', at_)); // a key in PostgreSQL
        if (rest.starts_with("#<")) return skip_to(line_.rfind('>'));     // an object in Ruby
        const bool opens = Text("'\"`").find(rest[0]) != nowhere && at_ != closing_quote_ &&
                           (at_ == 0 || !is_alphanumeric(line_[at_ - 1]) || previous_ == "b");
        if (opens) {
            const auto end = end_of_quote();
            if (!quote_is_stable(end)) return skip_to(end);
            if (closing_quote_ == nowhere || closing_quote_ < at_) closing_quote_ = end;
        }
        ++at_;
    }

    void skip_to(std::size_t last) {
        at_ = last >= line_.size() || last < at_ ? line_.size() : last + 1;
        previous_.clear();
    }

    [[nodiscard]] std::size_t end_of_quote() const {
        const char quote = line_[at_];
        for (auto end = at_ + 1; end < line_.size(); ++end) {
            if (line_[end] == '\\')
                ++end;
            else if (
                (line_[end] == quote || (quote == '`' && line_[end] == '\'')) &&
                (end + 1 == line_.size() || !is_alphanumeric(line_[end + 1])))
                return end;
        }
        return line_.size();
    }

    // Quotes usually hold a value. They may also hold a name from the program or its schema, a key
    // of a JSON object, or a nested message.
    [[nodiscard]] bool quote_is_stable(std::size_t end) const {
        const Text before = trimmed(line_.substr(0, at_));
        if (ends_with_any(before, {"{", ","}) && starts_with_any(line_.substr(end), {"\":", "':"}))
            return true;
        if (ends_with_any(before, {"\":", "':", "="})) return follows_message_key();
        if (ends_with_any(before, {"Error(", "Exception("})) return true;
        if (before.ends_with(',') && follows_code_) return true; // (1062, "Duplicate entry")
        return ends_with_any(before, {"module named", "NameError: name", "KeyError:"}) ||
               is_any(
                   previous_, {"attribute", "method", "function", "property", "reading", "module",
                               "constraint", "invoke", "relation", "table", "column"});
    }

    [[nodiscard]] bool follows_message_key() const {
        return ends_with_any(previous_, {"error", "message", "status"}) ||
               is_any(previous_, {"err", "msg", "code", "reason", "type", "detail", "desc"});
    }

    void read_word() {
        const Text before = line_.substr(0, at_);
        while (at_ < line_.size() && in_word(line_[at_])) ++at_;
        const bool is_url = line_.substr(at_).starts_with("://") || line_[before.size()] == '/';
        if (is_url) at_ = std::min(line_.find_first_of(" \"'", at_), line_.size());
        const Text word = trimmed(line_.substr(before.size(), at_ - before.size()), ".-");
        const bool is_drive = word.size() == 1 && line_.substr(at_).starts_with(":\\");
        if (word.empty() || is_drive) return;
        follows_code_ = is_code(before, word);
        has_short_code_ |= follows_code_ && word.size() == 3;
        if (follows_code_ || (!is_url && !is_value(before, word))) {
            words_.append(word) += ' ';
        } else if (word.find_first_of("@/\\.-_") == nowhere && !before.ends_with('=')) {
            // Some languages put no spaces around a number.
            for (const char c : word) words_.append(is_ascii(c) ? 0 : 1, c);
        }
        previous_ = in_lower_case(word);
    }

    // Status and error codes are numbers that tell causes apart.
    [[nodiscard]] bool is_code(Text before, Text word) const {
        if (std::ranges::none_of(word, is_digit)) return false;
        const Text rest = line_.substr(at_);
        if (previous_ == "sqlstate" || word.starts_with("ORA-")) return true;
        if (word[0] == 'E' && is_number(word.substr(1))) return rest.starts_with(':');
        if (word.size() > 5 || !is_number(word)) return false;
        if (is_any(previous_, {"status", "errno", "signal"}) ||
            ends_with_any(before, {"error code ", "exit code ", "exited with code "}) ||
            (ends_with_any(before, {"Error: (", "Error) ("}) &&
             starts_with_any(rest, {", \"", ", '"})))
            return true;
        // Most protocols have codes of three digits. A name, a unit or an earlier code shows that a number is
        // something else.
        if (word.size() != 3) return false;
        if (contains_any(previous_, {"status", "code", "http", "respon", "error"})) return true;
        if (has_short_code_) return false;
        const bool is_named =
            ends_with_any(before, {":", "#", "="}) || previous_.ends_with("_id") ||
            is_any(
                previous_, {"id", "user", "account", "customer", "tenant", "job", "order", "row",
                            "line", "column", "port", "pid", "of", "after"});
        return !is_named && !starts_with_any(rest, {" ms", " sec", " bytes", " of "});
    }

    [[nodiscard]] bool is_value(Text before, Text word) const {
        if (is_type_name(word) || before.ends_with("invoke \"")) return false;
        if (std::ranges::any_of(word, is_digit) || word.find_first_of("@/\\.%") != nowhere)
            return true;
        const Text suffix = after(word, "_"); // as in the ids of many APIs: cus_QxLmPzRt
        if (suffix.size() >= 8 && is_lower(word[0]) && std::ranges::any_of(suffix, is_upper))
            return true;
        const bool is_hex = word.size() >= 6 && word.find_first_not_of("abcdefABCDEF-") == nowhere;
        const bool has_port =
            at_ + 1 < line_.size() && line_[at_] == ':' && is_digit(line_[at_ + 1]);
        if (is_hex || (has_port && !is_any(word, {"status", "code", "errno"}))) return true;
        if (before.ends_with('=')) return !follows_message_key();
        return ends_with_any(
                   before,
                   {"for user ", "for tenant ", "for customer ", "for account ",
                    "resolve host: ", "ENOTFOUND ", "tcp: lookup ", "UnknownHostException: "}) ||
               (word.size() <= 3 && is_any(word, {"Mon", "Tue", "Wed", "Thu", "Fri", "Sat", "Sun",
                                                  "Jan", "Feb", "Mar", "Apr", "May", "Jun", "Jul",
                                                  "Aug", "Sep", "Oct", "Nov", "Dec", "AM",  "PM"}));
    }

    const Text line_;
    std::size_t at_ = 0;
    std::size_t closing_quote_ = nowhere; // of the stable quote that is being read
    std::string previous_;                // the last word, in lower case
    bool follows_code_ = false;
    bool has_short_code_ = false;
    std::string words_;
};

}} // namespace rowq::detail::error_text

namespace rowq {

std::string error_summary(std::string_view error) {
    using namespace detail::error_text;
    const ErrorParts parts(error);
    auto line = parts.find().cause();
    const bool is_uncaught = parts.ending.starts_with("exit") && !exception_type(line).empty();
    if (!parts.ending.empty() && !is_uncaught) {
        // What a command happened to print last does not say why it was stopped.
        const bool is_unrelated =
            line.empty() || parts.ending.starts_with("timed out") ||
            (parts.ending.starts_with("killed") && parts.ending != "killed by signal 6" &&
             rank_of(line) < Rank::error);
        line = std::string(parts.ending) + (is_unrelated ? "" : ": " + line);
    }
    const bool is_plain = std::ranges::all_of(line, [](char c) { return c >= ' ' && c <= '~'; });
    return is_plain ? line : on_one_line(printable(line));
}

// FNV-1a, which unlike std::hash is the same in every build.
std::string error_fingerprint(std::string_view kind, std::string_view error) {
    const auto summary = error_summary(error);
    const detail::error_text::StableWords words(summary);
    std::uint64_t hash = 14'695'981'039'346'656'037U;
    for (const char c : fmt::format("{}\n{}{:d}", kind, words.text(), summary.empty()))
        hash = (hash ^ static_cast<unsigned char>(c)) * 1'099'511'628'211U;
    return fmt::format("{:016x}", hash);
}

std::string shortened_error(std::string_view error, std::size_t max_bytes) {
    using namespace detail::error_text;
    const ErrorParts parts(error);
    const bool is_one_line = error.find('\n') == nowhere;
    if (error.size() <= max_bytes) return std::string(error);
    if (auto start = cut_to(error, max_bytes);
        is_one_line && parts.ending.empty() && error_summary(start) == error_summary(error))
        return start;
    const auto found = parts.find();
    auto text = std::string(error.substr(0, error.size() - parts.body.size())) + found.cause();
    if (text.size() + excerpt_mark.size() >= max_bytes) return cut_to(text, max_bytes);
    text += excerpt_mark;

    const std::size_t room = max_bytes - text.size();
    std::size_t start = parts.body.size() - room;
    if (!is_one_line) start = std::min(start, found.offset() - std::min(found.offset(), room / 3));
    Text excerpt = parts.body.substr(start);
    if (start > 0 && excerpt.find('\n') < room / 3) excerpt = after(excerpt, "\n");
    while (!excerpt.empty() && (static_cast<unsigned char>(excerpt[0]) & 0xC0U) == 0x80U)
        excerpt.remove_prefix(1);
    return text + cut_to(excerpt, room);
}

} // namespace rowq
