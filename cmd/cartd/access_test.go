package main

import (
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"

	"cartd/api"
)

// apikey runs cartd apikey.
func apikey(t testing.TB, args ...string) (key, line string) {
	t.Helper()
	code, stdout, stderr := cli(t, "", append([]string{"apikey"}, args...)...)
	key, line, _ = strings.Cut(stdout, "\n")
	if code != 0 || !strings.HasPrefix(key, "cartd_") || strings.Contains(line+stderr, key) || strings.Count(stdout, "\n") != 2 {
		t.Fatalf("exit code %d: %s%s", code, stdout, stderr)
	}
	return key, line
}

func TestAPIKeyCommand(t *testing.T) {
	for scopes, ends := range map[string]string{"storefront": " storefront shop\n", "admin": " admin shop\n", "storefront,admin": " admin,storefront shop\n"} {
		if key, line := apikey(t, "--scope", scopes, "--name", "shop"); !strings.HasSuffix(line, ends) {
			t.Errorf("%s: %s %q", scopes, key, line)
		}
	}
	for args, says := range map[string]string{
		"":                          "--scope is needed",
		"--scope root":              `"root" is not a scope`,
		"--scope admin --name über": "--name",
		"--scope admin FILE":        "unknown command",
	} {
		if code, stdout, stderr := cli(t, "", append([]string{"apikey"}, strings.Fields(args)...)...); code != 2 || stdout != "" || !strings.Contains(stderr, says) {
			t.Errorf("%q: exit code %d: %s%s", args, code, stdout, stderr)
		}
	}
}

// TestAPIKeysWatch: the keys that are good are those of the file, and stay while that is no good.
func TestAPIKeysWatch(t *testing.T) {
	_, first := apikey(t, "--scope", "storefront", "--name", "first")
	second, line := apikey(t, "--scope", "admin", "--name", "second")
	path := keyFileOf(t, first)
	keys, err := readAPIKeys(path)
	if err != nil {
		t.Fatal(err)
	}
	var good atomic.Pointer[api.Keys]
	good.Store(keys)
	logged := new(logs)
	w := newAPIKeysWatch(path, &good, slog.New(slog.NewTextHandler(logged, nil)))
	for _, step := range []struct {
		content string
		names   string
		status  fileStatus
	}{
		{first, "[first]", fileStatus{}},
		{first + line, "[first second]", fileStatus{Changes: 1}},
		{second, "[first second]", fileStatus{Changes: 1, Failures: 1}},
		{strings.Repeat("#\n", maxAPIKeysFile), "[first second]", fileStatus{Changes: 1, Failures: 2}},
		{line, "[second]", fileStatus{Changes: 2, Failures: 2}},
		{"", "[]", fileStatus{Changes: 3, Failures: 2}},
	} {
		replaceFile(t, path, step.content)
		w.reload()
		w.reload()
		z := w.read()
		if bad := z.LastError != ""; bad != (step.status.Failures > 0 && step.status.Changes == 1) {
			t.Errorf("%.90s: %+v", step.content, z)
		}
		z.LastError = ""
		if names := fmt.Sprint(good.Load().Names()); names != step.names || z != step.status {
			t.Errorf("%.90s: %s are good: %+v", step.content, names, z)
		}
	}
	if strings.Contains(logged.String(), second) {
		t.Errorf("a key is in the log:\n%s", logged)
	}
}

// TestAccess: a node sells what is in its catalogue, and knows its back ends by their keys until they are revoked.
func TestAccess(t *testing.T) {
	key, line := apikey(t, "--scope", "storefront", "--name", "shop")
	keys := keyFileOf(t, line)
	catalogue := keyFileOf(t, "sku,title,price,currency,image_url\nTEE,Tee,2500,EUR,\n")
	n := startPublic(t, "--api-keys-file", keys, "--catalog", catalogue)
	create := func(body string, key string) (status int, answer string) {
		t.Helper()
		r, err := http.NewRequestWithContext(t.Context(), "POST", "http://"+n.publicAddr.String()+"/v1/carts", strings.NewReader(body))
		if err != nil {
			t.Fatal(err)
		}
		r.Header.Set("Content-Type", "application/json")
		if key != "" {
			r.Header.Set("Authorization", "Bearer "+key)
		}
		a, err := http.DefaultClient.Do(r)
		if err != nil {
			t.Fatal(err)
		}
		defer a.Body.Close()
		text, err := io.ReadAll(a.Body)
		if err != nil {
			t.Fatal(err)
		}
		return a.StatusCode, string(text)
	}
	const priced = `{"currency":"EUR","line_items":[{"sku":"TEE","unit_price":{"amount":100,"currency":"EUR"}}]}`
	if status, a := create(`{"currency":"EUR","line_items":[{"sku":"TEE","quantity":2}]}`, ""); status != http.StatusCreated || !strings.Contains(a, `"subtotal":{"amount":5000,`) {
		t.Errorf("%d %s", status, a)
	}
	if status, a := create(priced, ""); status != http.StatusUnprocessableEntity {
		t.Errorf("%d %s", status, a)
	}
	if status, a := create(priced, key); status != http.StatusCreated || !strings.Contains(a, `"subtotal":{"amount":100,`) || !strings.Contains(a, `"title":"Tee"`) {
		t.Errorf("%d %s", status, a)
	}
	replaceFile(t, keys, "")
	await(t, "the key is revoked", func() bool {
		status, _ := create(priced, key)
		return status == http.StatusUnauthorized
	})
}
