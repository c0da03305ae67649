// A vector that avoids heap allocation for short lists.
#pragma once

#include <array>
#include <cstddef>
#include <initializer_list>
#include <iterator>
#include <stdexcept>
#include <utility>
#include <vector>

namespace rowq::detail {

// Stores up to N elements inline. T must be default-constructible, because unused slots hold
// default values.
template <class T, std::size_t N>
class SmallVector {
public:
    SmallVector() = default;
    SmallVector(const SmallVector&) = default;
    SmallVector& operator=(const SmallVector&) = default;
    SmallVector(SmallVector&& other) noexcept
        : inline_(std::move(other.inline_)),
          inline_size_(std::exchange(other.inline_size_, 0)),
          heap_(std::move(other.heap_)) {}
    SmallVector& operator=(SmallVector&& other) noexcept {
        inline_ = std::move(other.inline_);
        inline_size_ = std::exchange(other.inline_size_, 0);
        heap_ = std::move(other.heap_);
        return *this;
    }
    ~SmallVector() = default;
    SmallVector(std::initializer_list<T> elements) {
        for (const T& element : elements) push_back(element);
    }
    SmallVector(std::vector<T> elements) : heap_(std::move(elements)) {}

    void push_back(T element) {
        if (heap_.empty() && inline_size_ < N) {
            inline_[inline_size_++] = std::move(element);
            return;
        }
        if (heap_.empty())
            heap_.assign(
                std::make_move_iterator(inline_.begin()), std::make_move_iterator(inline_.end()));
        heap_.push_back(std::move(element));
    }

    [[nodiscard]] std::size_t size() const noexcept {
        return heap_.empty() ? inline_size_ : heap_.size();
    }
    [[nodiscard]] bool empty() const noexcept { return size() == 0; }

    [[nodiscard]] T* data() noexcept { return heap_.empty() ? inline_.data() : heap_.data(); }
    [[nodiscard]] const T* data() const noexcept {
        return heap_.empty() ? inline_.data() : heap_.data();
    }
    [[nodiscard]] T* begin() noexcept { return data(); }
    [[nodiscard]] T* end() noexcept { return data() + size(); }
    [[nodiscard]] const T* begin() const noexcept { return data(); }
    [[nodiscard]] const T* end() const noexcept { return data() + size(); }
    [[nodiscard]] T& operator[](std::size_t i) noexcept { return data()[i]; }
    [[nodiscard]] const T& operator[](std::size_t i) const noexcept { return data()[i]; }
    [[nodiscard]] const T& front() const noexcept { return data()[0]; }
    [[nodiscard]] T& front() noexcept { return data()[0]; }
    [[nodiscard]] T& back() noexcept { return data()[size() - 1]; }

    [[nodiscard]] const T& back() const noexcept { return data()[size() - 1]; }

    [[nodiscard]] T& at(std::size_t i) { return data()[checked(i)]; }
    [[nodiscard]] const T& at(std::size_t i) const { return data()[checked(i)]; }

    void clear() noexcept { *this = SmallVector(); }

private:
    [[nodiscard]] std::size_t checked(std::size_t i) const {
        if (i >= size()) throw std::out_of_range("SmallVector index out of range");
        return i;
    }

    std::array<T, N> inline_{};
    std::size_t inline_size_ = 0;
    std::vector<T> heap_; // if not empty, holds all elements instead of `inline_`
};

} // namespace rowq::detail
