package wire

// Changes is the first version whose nodes serve the feed of changed carts.
const Changes = 9
