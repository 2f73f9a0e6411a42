// An ordered map whose copies share their nodes. A copy costs nothing, and a change or a look-up takes logarithmic
// time. So the core can hand a large table to another thread, or save it over many turns, and go on changing it.
// Nodes never change, so each copy may be used by another thread.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <iterator>
#include <memory>
#include <string_view>
#include <utility>

namespace weir::values {

/// A treap. A node's priority is a hash of its key, so the shape depends on the keys alone. A key is a number, or
/// a std::string_view of a text that its value keeps alive.
template <class Value, class Key = std::uint64_t>
class SharedMap {
 public:
  using value_type = Value;
  class const_iterator;

  [[nodiscard]] std::size_t size() const { return size_of(root_); }
  [[nodiscard]] bool empty() const { return root_ == nullptr; }
  [[nodiscard]] const_iterator begin() const { return {this, 0}; }
  [[nodiscard]] const_iterator end() const { return {this, size()}; }
  [[nodiscard]] const Value& front() const { return (*this)[0]; }
  [[nodiscard]] const Value& back() const { return (*this)[size() - 1]; }

  /// The value with this many before it. Like all references, it is valid until this copy changes.
  [[nodiscard]] const Value& operator[](std::size_t place) const {
    const Node* node = root_.get();
    while (place != size_of(node->left)) {
      if (place < size_of(node->left)) {
        node = node->left.get();
      } else {
        place -= size_of(node->left) + 1;
        node = node->right.get();
      }
    }
    return node->value;
  }

  /// Null if there is no such key.
  [[nodiscard]] const Value* find(Key key) const {
    const Node* node = root_.get();
    while (node != nullptr && node->key != key) { node = (key < node->key ? node->left : node->right).get(); }
    return node == nullptr ? nullptr : &node->value;
  }

  /// The place of the first value that is not `is_before`. Requires that those which are come first.
  template <class Predicate>
  [[nodiscard]] std::size_t partition_point(Predicate is_before) const {
    std::size_t place = 0;
    for (const Node* node = root_.get(); node != nullptr;) {
      const bool goes_right = is_before(node->value);
      place += goes_right ? size_of(node->left) + 1 : 0;
      node = (goes_right ? node->right : node->left).get();
    }
    return place;
  }

  /// Adds the value, or replaces that of the same key.
  void put(Key key, Value value) { root_ = with(root_, key, std::move(value)); }
  void erase(Key key) { root_ = without(root_, key); }

 private:
  struct Node;
  using Tree = std::shared_ptr<const Node>;
  struct Node {
    Key key;
    Value value;
    std::size_t size;
    Tree left;
    Tree right;
  };

  [[nodiscard]] static std::size_t size_of(const Tree& tree) { return tree == nullptr ? 0 : tree->size; }

  /// No two keys have the same one.
  [[nodiscard]] static std::uint64_t priority(std::uint64_t key) {
    for (int round = 0; round < 3; ++round) { key = (key ^ (key >> 32U)) * 0x9E3779B97F4A7C15U; }
    return key;
  }
  /// Two texts may have the same one, which only affects the shape.
  [[nodiscard]] static std::uint64_t priority(std::string_view key) { return std::hash<std::string_view>{}(key); }

  [[nodiscard]] static Tree make(Key key, Value value, Tree left, Tree right) {
    const std::size_t size = size_of(left) + 1 + size_of(right);
    return std::make_shared<const Node>(Node{key, std::move(value), size, std::move(left), std::move(right)});
  }
  [[nodiscard]] static Tree with_left(const Node& node, Tree left) {
    return make(node.key, node.value, std::move(left), node.right);
  }
  [[nodiscard]] static Tree with_right(const Node& node, Tree right) {
    return make(node.key, node.value, node.left, std::move(right));
  }

  /// The keys below and above one that the tree does not have.
  [[nodiscard]] static std::pair<Tree, Tree> split(const Tree& tree, Key key) {
    if (tree == nullptr) { return {}; }
    auto [below, above] = split(key < tree->key ? tree->left : tree->right, key);
    if (key < tree->key) { return {std::move(below), with_left(*tree, std::move(above))}; }
    return {with_right(*tree, std::move(below)), std::move(above)};
  }

  [[nodiscard]] static Tree join(const Tree& below, const Tree& above) {
    if (below == nullptr || above == nullptr) { return below == nullptr ? above : below; }
    return priority(below->key) > priority(above->key) ? with_right(*below, join(below->right, above))
                                                       : with_left(*above, join(below, above->left));
  }

  [[nodiscard]] static Tree with(const Tree& tree, Key key, Value&& value) {
    if (tree == nullptr || priority(key) > priority(tree->key)) {
      auto [below, above] = split(tree, key);
      return make(key, std::move(value), std::move(below), std::move(above));
    }
    if (key == tree->key) { return make(key, std::move(value), tree->left, tree->right); }
    if (key < tree->key) { return with_left(*tree, with(tree->left, key, std::move(value))); }
    return with_right(*tree, with(tree->right, key, std::move(value)));
  }

  [[nodiscard]] static Tree without(const Tree& tree, Key key) {
    if (tree == nullptr) { return nullptr; }
    if (key == tree->key) { return join(tree->left, tree->right); }
    return key < tree->key ? with_left(*tree, without(tree->left, key)) : with_right(*tree, without(tree->right, key));
  }

  Tree root_;
};

template <class Value, class Key>
class SharedMap<Value, Key>::const_iterator {
 public:
  using iterator_category = std::forward_iterator_tag;
  using value_type = Value;
  using difference_type = std::ptrdiff_t;
  using pointer = const Value*;
  using reference = const Value&;

  const_iterator() = default;
  const_iterator(const SharedMap* map, std::size_t place) : map_(map), place_(place) {}

  const Value& operator*() const { return (*map_)[place_]; }
  const_iterator& operator++() {
    ++place_;
    return *this;
  }
  const_iterator operator++(int) { return {map_, place_++}; }
  friend bool operator==(const const_iterator&, const const_iterator&) = default;

 private:
  const SharedMap* map_ = nullptr;
  std::size_t place_ = 0;
};

}  // namespace weir::values
