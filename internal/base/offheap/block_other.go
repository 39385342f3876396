//go:build !unix

package offheap

import "errors"

// mapMemory leaves all blocks on the heap, where the collector counts them but does not scan them.
func mapMemory(int) ([]byte, error) { return nil, errors.ErrUnsupported }

func unmapMemory([]byte) {}
