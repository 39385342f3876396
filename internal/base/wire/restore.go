package wire

// Restore is the first version whose nodes open reminder links. Older nodes keep the resulting carts whole, so a node does not wait
// for them.
const Restore = 9
