// Tests the summary and the fingerprint of errors, with traces in the forms that runtimes print.
#include <rowq/internal/text.hpp>

#include <fmt/format.h>
#include <gtest/gtest.h>

#include <random>
#include <set>
#include <vector>

namespace rowq::test { namespace {

// In `text`, a tilde stands for a value that varies, and `frame` may repeat any number of times.
struct SampleTrace {
    std::string text;
    std::string summary;
    std::string frame;
};

std::vector<SampleTrace> sample_traces() {
    const std::string file = "  File \"/app/mail.py\", line 12, in send\n    raise error\n";
    const std::string python = "Traceback (most recent call last):\n" + file;
    const std::string java = "\tat com.shop.Mailer.send(Mailer.java:41)\n";
    const std::string node = "    at send (/app/mail.js:3:9)\n";
    const std::string go = "main.send(0xc000012345)\n\t/app/error.go:12 +0x1d\n";
    const std::string ruby = "\tfrom /app/job.rb:9:in `<main>'\n";
    const std::string log = "2026-11-30 15:04:05 INFO 0 errors so far\n";
    const std::string from =
        "\nThe above exception was the direct cause of the following exception:\n\n";
    return {
        {python + "ValueError: bad input ~", "ValueError: bad input ~", file},
        {python + "TypeError: bad input ~\ncleanup failed", "TypeError: bad input ~", file},
        {python +
             "KeyError: 1\n\nDuring handling of the above exception, another exception occurred:\n\n" +
             python + "OSError: lost ~",
         "OSError: lost ~", file},
        {python + "KeyError: ~\n" + from + python + "JobError: no",
         "JobError: no (caused by KeyError)", file},
        {python + "OSError: ~\n" + from + python + "JobError: no",
         "JobError: no (caused by OSError)", file},
        {python + "db.errors.UniqueViolation: duplicate key\nDETAIL:  Key (a)=(~) exists.",
         "db.errors.UniqueViolation: duplicate key", file},
        {"Exception in thread \"main\" java.lang.IllegalStateException: closed ~\nsecond line\n" +
             java,
         "java.lang.IllegalStateException: closed ~", java},
        {"java.lang.RuntimeException: failed\n" + java +
             "Caused by: java.io.IOException: reset by ~\n" + java +
             "\tSuppressed: java.lang.Exception: close\n\t" + java + "\t... 3 more",
         "java.io.IOException: reset by ~", java},
        {"/app/mail.js:3\nthrow new RangeError(`no ${x}`);\n^\n\nRangeError: no ~\n" + node +
             "\nNode.js v22.1.0",
         "RangeError: no ~", node},
        {"TypeError: fetch failed\n" + node +
             "    at main (a.js:1:1) {\n  [cause]: Error: connect ECONNREFUSED ~\n  " + node +
             "    errno: -111\n  }\n}\n\nNode.js v22.1.0",
         "Error: connect ECONNREFUSED ~", node},
        {"panic: cannot open ~\n\ngoroutine 1 [running]:\n" + go + "exit status 2",
         "panic: cannot open ~", go},
        {"/app/job.rb:3:in 'Job#run': no plan for ~ (Billing::Missing)\n" + ruby,
         "Billing::Missing: no plan for ~", ruby},
        {"cp: cannot stat ~: No such file\n" + log + "done",
         "exit status 1: cp: cannot stat ~: No such file", log},
        {log + "\033[01m\033[Kmain.c:\033[m\033[K \033[31merror\033(B\033[m: no ~",
         "exit status 1: main.c: error: no ~", log},
        {log + "\033[31mERROR\033[0m:  deadlock on ~\nHINT:  See the error log.",
         "exit status 1: ERROR:  deadlock on ~", log}};
}

std::string with_each_replaced(std::string text, const std::string& part, const std::string& by) {
    for (auto at = text.find(part); at != std::string::npos; at = text.find(part, at + by.size()))
        text.replace(at, part.size(), by);
    return text;
}

std::string random_detail(std::mt19937& random) {
    std::string name(3 + random() % 8, 'a');
    for (char& c : name) c = static_cast<char>('a' + random() % 26);
    const std::vector<std::string> forms{
        "{0}@example.org",
        "/srv/{0}/{0}.pdf",
        "https://{0}.example/a?b={0}&{0}",
        "{0}.internal:{1}",
        "{0}:{1}",
        "{2:08x}-abcd-7000-8000-{2:012x}",
        "0x{2:x}",
        "{2:08x}",
        "'{0} O'{0}'",
        "\"{0} {0}\"",
        "2026-11-30T15:04:05.{1}Z",
        "Mon, 30 Nov 2{1:03}",
        "10.0.0.{1}",
        "1{1:03}",
        "#{1}",
        "{1}ms",
        "{0}.csv",
        "C:\\{0}"};
    const auto number = random();
    return fmt::format(fmt::runtime(forms[random() % forms.size()]), name, number % 600, number);
}

TEST(ErrorText, the_cause_survives_noise_depth_details_and_shortening) {
    std::mt19937 random(1);
    const auto repeated = [&](const std::string& line) {
        std::string text = line;
        for (auto more = random() % 2 * (random() % 80); more > 0; --more) text += line;
        return text;
    };
    std::set<std::string> fingerprints;
    for (const auto& [text, summary, frame] : sample_traces()) {
        const auto expected =
            error_fingerprint("mail", "exit status 1: " + with_each_replaced(text, "~", "1"));
        EXPECT_TRUE(fingerprints.insert(expected).second) << summary;
        for (int round = 0; round < 60; ++round) {
            const auto detail = random_detail(random);
            const auto error =
                "exit status 1: " + repeated("loading the account, attempt failed before\n") +
                with_each_replaced(with_each_replaced(text, frame, repeated(frame)), "~", detail);
            const auto stored = printable(shortened_error(error, 2'000));
            ASSERT_EQ(error_summary(stored), with_each_replaced(summary, "~", detail)) << stored;
            ASSERT_EQ(error_fingerprint("mail", stored), expected) << error_summary(stored);
        }
    }
}

TEST(ErrorText, codes_names_and_kinds_tell_causes_apart) {
    for (const std::string form :
         {"HTTP status ~",
          "HTTP status ~: oops",
          "HTTPError: HTTP Error ~",
          "HTTP/1.1 ~",
          "Request failed with status code ~",
          "curl: (22) The requested URL returned error: ~",
          "GET https://a.example/1: ~",
          "upstream returned ~",
          "the API answered ~",
          R"({"status":~})",
          "status_code=~",
          "exit status ~",
          "[Errno ~]",
          "ORA-00~",
          "SQLSTATE[23~]",
          "ApiError: ~",
          "SMTP ~",
          "response=~",
          "HTTP:~",
          "~ try again",
          "SMTPRecipientsRefused: {'ada@example.org': (~, b'no')}"})
        EXPECT_NE(
            error_fingerprint("", with_each_replaced(form, "~", "404")),
            error_fingerprint("", with_each_replaced(form, "~", "503")))
            << form;
    for (const std::string form :
         {"lib2.S3~Error: no", "violates unique constraint \"~_key\"",
          "'User' object has no attribute '~'", "No module named '~'",
          R"(HTTP status 400: {"id":"x","error":"~"})", R"(level=error msg="no ~")",
          "can't find the user's ~", "undefined method `~' for nil",
          "java.lang.NullPointerException: Cannot invoke \"User.~()\""})
        EXPECT_NE(
            error_fingerprint("", with_each_replaced(form, "~", "plan")),
            error_fingerprint("", with_each_replaced(form, "~", "name")))
            << form;
    EXPECT_NE(error_fingerprint("", "KeyError: 'plan'"), error_fingerprint("", "KeyError: 'name'"));
    EXPECT_NE(error_fingerprint("a", "x"), error_fingerprint("b", "x"));
    EXPECT_NE(error_fingerprint("", ""), error_fingerprint("", "17"));
}

TEST(ErrorText, values_do_not) {
    for (const std::string form :
         {"Key (name)=(~) exists", "no plan, tenant=~", "timed out after 5 ms: at ~",
          "killed by signal 9: at ~", "KeyError: '~@example.org'", "no customer cus_QxLm~PzR",
          R"(IntegrityError: (1062, "Duplicate entry '~' for key 'a'"))",
          "undefined method `a' for #<User ~>",
          R"(HTTP status 400: {"user":"~","error":"no user '~'"})", "Could not resolve host: ~",
          "SMTPRecipientsRefused: {'~@example.org': (550, b'unknown')}"})
        EXPECT_EQ(
            error_fingerprint("", with_each_replaced(form, "~", "ada")),
            error_fingerprint("", with_each_replaced(form, "~", "bob")))
            << form;
}

TEST(ErrorText, neither_do_short_numbers_that_are_ids_or_amounts) {
    for (const std::string form :
         {"no user ~", "no order with id ~", "gave up after ~ ms", "at main.c:~", "bad line ~"})
        EXPECT_EQ(
            error_fingerprint("", with_each_replaced(form, "~", "404")),
            error_fingerprint("", with_each_replaced(form, "~", "7")))
            << form;
}

TEST(ErrorText, any_text_gives_one_printable_line_that_shortening_keeps) {
    std::mt19937 random(2);
    const auto traces = sample_traces();
    const std::vector<std::string> pieces{"\n",
                                          "'",
                                          "\"",
                                          "\\",
                                          "\xff",
                                          "é",
                                          "#<",
                                          "=(",
                                          "\n[excerpt]\n",
                                          "?[",
                                          std::string(700, 'x')};
    for (int round = 0; round < 1'000; ++round) {
        std::string error = round % 2 == 0 ? "exit status 1: " : "";
        for (auto count = random() % 30; count > 0; --count) {
            const auto& text = traces[random() % traces.size()].text;
            error += text.substr(random() % text.size(), 60);
            error += pieces[random() % pieces.size()];
        }
        const auto summary = error_summary(error);
        ASSERT_EQ(summary, on_one_line(printable(summary)));
        ASSERT_LE(summary.size(), 1'100U);
        ASSERT_EQ(error_summary(shortened_error(error, 1'100)), summary) << error;
        ASSERT_EQ(error_fingerprint("", error).size(), 16U);
        const std::size_t limit = random() % 300;
        ASSERT_LE(shortened_error(error, limit).size(), limit);
    }
}

}} // namespace rowq::test
