// Which process answers a notification.
#include "core/engine/notify/rota.hpp"

#include <gtest/gtest.h>

#include <random>
#include <set>
#include <vector>

namespace rowq::detail::notify { namespace {

using namespace std::chrono_literals;

class Rotas : public testing::Test {
protected:
    Rotas() {
        for (std::uint64_t id = 0; id < 16; ++id) all.emplace_back(id);
        for (std::uint64_t id = 0; id < 16; ++id) announce(id, true);
    }

    // These return the processes that claim.
    std::set<std::uint64_t> announce(std::uint64_t member, bool is_free) {
        const auto heard = Announcement::parse(Announcement{7, member, is_free}.text()).value();
        return those([&](Rota& one) { return one.hear(heard, now); });
    }
    std::set<std::uint64_t> push() {
        return those([&](Rota& one) { return one.hear_job(now); });
    }
    template <class Claims>
    std::set<std::uint64_t> those(const Claims& claims) {
        std::set<std::uint64_t> ids;
        for (std::uint64_t id = 0; id < all.size(); ++id) {
            if (claims(all[id])) ids.insert(id);
        }
        return ids;
    }

    Rota::Time now{};
    std::vector<Rota> all;
};

TEST_F(Rotas, choose_one_member_for_each_job_and_all_in_time) {
    std::set<std::uint64_t> chosen;
    for (int job = 0; job < 300; ++job) {
        auto claiming = push();
        ASSERT_EQ(claiming.size(), 1U);
        chosen.merge(claiming);
    }
    EXPECT_EQ(chosen.size(), all.size());
}

TEST_F(Rotas, answer_a_withdrawal_with_two_others) { EXPECT_EQ(announce(3, false).size(), 2U); }

TEST_F(Rotas, forget_silent_members) {
    now += Rota::membership;
    EXPECT_EQ(push().size(), all.size());
}

TEST_F(Rotas, leave_no_job_unanswered_while_a_process_is_free) {
    std::minstd_rand random(1);
    std::set<std::uint64_t> full;
    for (int round = 0; round < 5'000; ++round, now += 100ms) {
        const std::uint64_t member = random() % all.size();
        const bool is_free = member == 0 || random() % 2 == 0;
        full.erase(member);
        if (!is_free) full.insert(member);
        announce(member, is_free);
        if (random() % 20 == 0) all[random() % all.size()].forget();
        auto claiming = push();
        std::erase_if(claiming, [&](auto id) { return full.contains(id); });
        ASSERT_FALSE(claiming.empty());
    }
}

TEST(Rota, repeats_its_announcement_for_a_newcomer) {
    Rota member(1);
    ASSERT_TRUE(member.must_announce(true, {}));
    for (const auto& heard :
         {Announcement{0, 1, true, true}, {0, 2, true, false}, {0, 3, true, true}}) {
        EXPECT_FALSE(member.hear(heard, {}));
        EXPECT_EQ(member.must_announce(true, Rota::Time(2s)), heard.member == 3);
    }
}

TEST(Rota, announces_rarely_if_it_is_alone) {
    Rota alone(1);
    int announcements = 0;
    for (Rota::Time now{}; now < Rota::Time(1min); now += 10ms) {
        for (const bool is_free : {true, false}) {
            if (!alone.must_announce(is_free, now)) continue;
            ++announcements;
            EXPECT_FALSE(alone.hear({0, 1, is_free}, now));
        }
    }
    EXPECT_EQ(announcements, 6);
}

}} // namespace rowq::detail::notify
