package program

import (
	"runtime"
	"runtime/debug"
	"testing"
)

func TestBuildOf(t *testing.T) {
	if revision != "" {
		t.Skip("make module has set the revision")
	}
	checkout := &debug.BuildInfo{
		Main:     debug.Module{Version: "v0.2.0"},
		Settings: []debug.BuildSetting{{Key: "vcs.revision", Value: "835a449"}, {Key: "vcs.time", Value: "2026-07-01T12:00:00Z"}},
	}
	for want, info := range map[string]*debug.BuildInfo{
		"(devel) " + runtime.Version():                                            {},
		"v0.2.0 " + runtime.Version() + " (commit 835a449, 2026-07-01T12:00:00Z)": checkout,
	} {
		if got := buildOf(info).String(); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}
