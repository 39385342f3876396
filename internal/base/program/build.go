// Package program has what cartd and cartload tell of themselves: which build they are, and which commands they have.
package program

import (
	"cmp"
	"fmt"
	"runtime"
	"runtime/debug"
	"sync"
)

// Set by make dist through the linker. Since go install knows no commit, make module writes the last two into these lines.
var (
	version  = ""
	revision = ""
	date     = ""
)

// Build says what a program was made from.
type Build struct {
	Version   string // as v0.1.0, or "(devel)"
	Revision  string // the commit, or empty where it is not known
	Date      string // of the commit, in RFC 3339
	GoVersion string
}

// ThisBuild returns the build of the running program.
var ThisBuild = sync.OnceValue(func() Build {
	info, _ := debug.ReadBuildInfo()
	return buildOf(cmp.Or(info, new(debug.BuildInfo)))
})

func buildOf(info *debug.BuildInfo) Build {
	settings := make(map[string]string)
	for _, s := range info.Settings {
		settings[s.Key] = s.Value
	}
	return Build{
		Version:   cmp.Or(version, info.Main.Version, "(devel)"),
		Revision:  cmp.Or(revision, settings["vcs.revision"]),
		Date:      cmp.Or(date, settings["vcs.time"]),
		GoVersion: runtime.Version(),
	}
}

// Short returns the versions of the program and of Go.
func (b Build) Short() string { return b.Version + " " + b.GoVersion }

// String adds the commit and its date, where they are known.
func (b Build) String() string {
	if b.Revision == "" {
		return b.Short()
	}
	return fmt.Sprintf("%s (commit %s, %s)", b.Short(), b.Revision, b.Date)
}
