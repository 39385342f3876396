//go:build !unix

package offheap

import "errors"

// mapMemory always fails on this platform, so all blocks are on the Go heap. The garbage collector counts them but does
// not scan them.
func mapMemory(int) ([]byte, error) { return nil, errors.ErrUnsupported }

func unmapMemory([]byte) {}
