// Package program describes the cartd and cartload programs: their build, their commands, and the environment variables
// of their flags.
package program

import (
	"cmp"
	"fmt"
	"runtime"
	"runtime/debug"
	"sync"
)

// make dist sets these variables through the linker. Builds by go install have no commit information, so make module
// writes revision and date into these lines.
var (
	version  = ""
	revision = ""
	date     = ""
)

// Build identifies the source and toolchain that a program was built from.
type Build struct {
	Version   string // such as v0.1.0, or "(devel)"
	Revision  string // the commit, or empty if unknown
	Date      string // the commit's date, in RFC 3339 format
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

// String is like [Build.Short], but adds the commit and its date if they are known.
func (b Build) String() string {
	if b.Revision == "" {
		return b.Short()
	}
	return fmt.Sprintf("%s (commit %s, %s)", b.Short(), b.Revision, b.Date)
}
