// SmallVector constructs and destroys each element exactly once, inline and on the heap.
#include "core/foundation/base/small_vector.hpp"

#include <gtest/gtest.h>

#include <memory>

namespace {

TEST(SmallVector, copies_and_moves_keep_one_reference_per_element) {
    using List = rowq::detail::SmallVector<std::shared_ptr<int>, 2>;
    const auto element = std::make_shared<int>();
    for (long size = 0; size < 5; ++size) {
        for (long replaced = 0; replaced < 5; ++replaced) {
            ASSERT_EQ(element.use_count(), 1);
            List list, target;
            for (long i = 0; i < size; ++i) list.push_back(element);
            for (long i = 0; i < replaced; ++i) target.push_back(element);
            target = list;
            const List moved(std::move(list));
            EXPECT_EQ(element.use_count(), 1 + 2 * size);
            target.clear();
            EXPECT_EQ(element.use_count(), 1 + size);
            EXPECT_EQ(
                std::vector(moved.begin(), moved.end()), std::vector(std::size_t(size), element));
        }
    }
}

} // namespace
