// Package shipping has the message by which a quote tells a checkout to drop its shipping option.
package shipping

// Replaced is the detail of the warning that the shop charges for another option than the chosen one. The code alone
// does not identify that warning, because a shop may use it for messages of its own.
const Replaced = "the chosen shipping option is not available, so the shop uses another"
