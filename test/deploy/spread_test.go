package deploy

import (
	"maps"
	"regexp"
	"testing"

	"go.yaml.in/yaml/v3"

	"cartd/internal/testutil"
	"cartd/test/internal/harness"
)

// A volume ties its pod to a zone. Once the spread is uneven, a strict constraint can forbid every host in that zone, so that
// a restarted pod stays pending.
func TestAdviceOnZonesLeavesNoStrictSpread(t *testing.T) {
	var values struct{ Spread map[string]string }
	harness.NoError(t, yaml.Unmarshal([]byte(testutil.ReadFile(t, "deploy", "helm", "cartd", "values.yaml")), &values))
	advice := regexp.MustCompile("`spread\\.(\\w+)`\\s+to\\s+`(\\w+)`")
	for _, match := range advice.FindAllStringSubmatch(testutil.ReadFile(t, "docs", "kubernetes.md"), -1) {
		values.Spread[match[1]] = match[2]
	}
	if want := map[string]string{"hosts": "ScheduleAnyway", "zones": "ScheduleAnyway"}; !maps.Equal(values.Spread, want) {
		t.Errorf("the chart's defaults and the manual's advice give the spread %v, want %v", values.Spread, want)
	}
}
