// A vector that avoids heap allocation for short lists.
#pragma once

#include <cstddef>
#include <initializer_list>
#include <iterator>
#include <memory>
#include <stdexcept>
#include <utility>
#include <vector>

namespace rowq::detail {

// Stores up to N elements inline. Unused elements are not constructed, so they cost nothing to move.
template <class T, std::size_t N>
class SmallVector {
public:
    SmallVector() noexcept {} // NOLINT(modernize-use-equals-default): the union forbids it
    SmallVector(std::initializer_list<T> elements) : SmallVector() {
        for (const T& element : elements) push_back(element);
    }
    SmallVector(std::vector<T> elements) : heap_(std::move(elements)) {}
    SmallVector(const SmallVector& other) : SmallVector() {
        for (const T& element : other) push_back(element);
    }
    SmallVector(SmallVector&& other) noexcept { *this = std::move(other); }
    SmallVector& operator=(const SmallVector& other) {
        if (this != &other) *this = SmallVector(other);
        return *this;
    }
    SmallVector& operator=(SmallVector&& other) noexcept {
        if (this == &other) return *this;
        clear_inline();
        heap_ = std::move(other.heap_);
        for (; inline_size_ < other.inline_size_ && inline_size_ < N; ++inline_size_)
            std::construct_at(inline_ + inline_size_, std::move(other.inline_[inline_size_]));
        other.clear_inline();
        return *this;
    }
    ~SmallVector() { clear_inline(); }

    void push_back(T element) {
        if (heap_.empty() && inline_size_ < N) {
            std::construct_at(inline_ + inline_size_++, std::move(element));
            return;
        }
        if (heap_.empty()) heap_.assign(std::move_iterator(begin()), std::move_iterator(end()));
        clear_inline();
        heap_.push_back(std::move(element));
    }
    void clear() noexcept { *this = SmallVector(); }

    [[nodiscard]] std::size_t size() const noexcept { return inline_size_ + heap_.size(); }
    [[nodiscard]] bool empty() const noexcept { return size() == 0; }

    [[nodiscard]] T* data() noexcept { return heap_.empty() ? inline_ : heap_.data(); }
    [[nodiscard]] const T* data() const noexcept { return heap_.empty() ? inline_ : heap_.data(); }
    [[nodiscard]] T* begin() noexcept { return data(); }
    [[nodiscard]] T* end() noexcept { return data() + size(); }
    [[nodiscard]] const T* begin() const noexcept { return data(); }
    [[nodiscard]] const T* end() const noexcept { return data() + size(); }
    [[nodiscard]] T& operator[](std::size_t i) noexcept { return data()[i]; }
    [[nodiscard]] const T& operator[](std::size_t i) const noexcept { return data()[i]; }
    [[nodiscard]] T& front() { return at(0); }
    [[nodiscard]] const T& front() const { return at(0); }
    [[nodiscard]] T& back() { return at(size() - 1); }
    [[nodiscard]] const T& back() const { return at(size() - 1); }
    [[nodiscard]] T& at(std::size_t i) { return data()[checked(i)]; }
    [[nodiscard]] const T& at(std::size_t i) const { return data()[checked(i)]; }

private:
    [[nodiscard]] std::size_t checked(std::size_t i) const {
        if (i >= size()) throw std::out_of_range("SmallVector index out of range");
        return i;
    }
    void clear_inline() noexcept { std::destroy_n(inline_, std::exchange(inline_size_, 0)); }

    union {
        T inline_[N]; // NOLINT(*-avoid-c-arrays): only the first `inline_size_` are constructed
    };
    std::size_t inline_size_ = 0;
    std::vector<T> heap_; // if not empty, holds all elements
};

} // namespace rowq::detail
