package hold

import "errors"

// ErrPaused is returned by a ledger that has lost sales, and so cannot tell whether a hold fits.
var ErrPaused = errors.New("the ledger takes no new holds")
