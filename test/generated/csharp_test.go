//go:build release

package generated

import (
	"os"
	"path/filepath"
	"testing"

	"cartd/internal/testutil"
	"cartd/internal/testutil/handbook"
	"cartd/test/internal/harness"
)

func buyInCSharp(t *testing.T, o *handbook.Operator) {
	useDotnet(t, o)
	section := o.Section("C#")
	install(t, o, section, "nswag", "openapi-format")
	save(t, o, "nswag.overlay.yaml", testutil.ReadFile(t, "api/nswag.overlay.yaml"))
	section.Run("openapi2csclient")

	save(t, o, "Buy.cs", section.Block("CreateCartAsync")+testutil.ReadFile(t, "test/generated/testdata/Buy.cs"))
	o.Start(testutil.ReadFile(t, "test/generated/testdata/compile.sh")).Succeeds()
	o.Start("dotnet Buy.dll").Succeeds()
}

// useDotnet puts the pinned .NET on the operator's PATH.
func useDotnet(t *testing.T, o *handbook.Operator) {
	t.Helper()
	dotnet, err := filepath.EvalSymlinks(testutil.PinnedTool(t, "dotnet"))
	harness.NoError(t, err)
	root := filepath.Dir(dotnet)

	o.Set("PATH", root+":"+os.Getenv("PATH"))
	o.Set("DOTNET_ROOT", root)
	o.Set("DOTNET_CLI_TELEMETRY_OPTOUT", "1")
	o.Set("DOTNET_CLI_WORKLOAD_UPDATE_NOTIFY_DISABLE", "1")
	o.Set("DOTNET_SYSTEM_GLOBALIZATION_INVARIANT", "1") // the machine may have no ICU
}
