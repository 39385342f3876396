//go:build !linux

package usage

import "errors"

func usageOf(int) (Process, error) {
	return Process{}, errors.New("the CPU time of processes is read on Linux only")
}

func serversHere([]string) []int { return nil }

func processor() string { return "" }
