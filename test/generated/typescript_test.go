//go:build release

package generated

import (
	"testing"

	"cartd/internal/testutil"
	"cartd/internal/testutil/handbook"
)

func buyInTypeScript(t *testing.T, o *handbook.Operator) {
	section := o.Section("TypeScript")
	install(t, o, section, "@hey-api/openapi-ts", "typescript")
	section.Run("openapi-ts")

	save(t, o, "buy.ts", section.Block("createCart")+testutil.ReadFile(t, "test/generated/testdata/buy.ts"))
	o.Start("npx tsc --noEmit --strict --target es2022 --module preserve buy.ts").Succeeds()
	o.Start("npx esbuild --bundle --platform=node --format=esm --outfile=buy.mjs buy.ts").Succeeds()
	o.Start("node buy.mjs").Succeeds()
}
