//go:build !linux

package usage

import "errors"

func usageOf(int) (Process, error) {
	return Process{}, errors.New("process CPU time is available only on Linux")
}

func serversHere([]string) []int { return nil }

func processor() string { return "" }
