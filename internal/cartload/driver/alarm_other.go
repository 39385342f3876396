//go:build !linux

package driver

import "time"

type alarm struct{}

func newAlarm() (alarm, error) { return alarm{}, nil }

func (alarm) close() {}

func (alarm) sleep(d time.Duration) { time.Sleep(d) }
