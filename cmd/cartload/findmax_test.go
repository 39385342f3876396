package main

import (
	"bytes"
	"encoding/json"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"cartd/internal/testutil"
	"cartd/internal/testutil/fakecart"
)

func TestFindMaxCommand(t *testing.T) {
	testutil.SkipUnlessLong(t)
	shop, url := startRecordingServer(t)
	path := filepath.Join(t.TempDir(), "found.json")
	find := func(more ...string) (code int, printed string) {
		var out bytes.Buffer
		code = run(t.Context(), append([]string{"find-max", "--target", url, "--carts", "5", "--duration", "100ms", "--json", path}, more...), &out, &out)
		return code, out.String()
	}
	code, printed := find("--slo", "rate<800,err<1%", "--from", "100", "--precision", "50", "--confirm", "1")
	var search searchResult
	content, err := os.ReadFile(path)
	if err == nil {
		err = json.Unmarshal(content, &search)
	}
	if err != nil || code != exitOK || search.Rate < 400 || len(search.Probes) < 5 || !strings.Contains(printed, "rate<800,err<1% holds up to ") {
		t.Errorf("exit code %d, %v: %s", code, err, printed)
	}
	shop.respond = func(w http.ResponseWriter, r *http.Request) bool {
		if r.URL.Path != "/v1/carts" {
			fakecart.WriteProblem(w, http.StatusServiceUnavailable, "not-durable")
		}
		return r.URL.Path != "/v1/carts"
	}
	code, printed = find("--from", "4")
	if code != exitWrong || !strings.Contains(printed, "does not hold at any rate") {
		t.Errorf("exit code %d: %s", code, printed)
	}
}
