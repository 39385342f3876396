package cli

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

func TestExportThatIsCutOffPrintsNothing(t *testing.T) {
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		_, _ = io.WriteString(w, `{"carts":[],"removed_line_items":[],"checkouts":[{"id":"first"}`)
		_ = http.NewResponseController(w).Flush()
		panic(http.ErrAbortHandler)
	}))
	defer server.Close()

	for _, command := range []string{"customers export ada", "guests export ada@shop.example --yes"} {
		code, stdout, stderr := cartd(t, strings.Fields(command+" --url "+server.URL)...)
		if code == 0 || stdout != "" {
			t.Errorf("%s: got code %d, output %q and errors %q", command, code, stdout, stderr)
		}
	}
}

// exportNode stands in for the network. It responds with the parts of an export, which the command reads one by one.
type exportNode struct {
	exports [][]string    // the parts for each request; the last entry repeats
	pause   time.Duration // before each part
	end     error         // what follows the parts; io.EOF if nil

	stdout  bytes.Buffer
	maxHeld int // the most bytes that the command had read and not printed
}

func (n *exportNode) RoundTrip(r *http.Request) (*http.Response, error) {
	body := &exportBody{node: n, done: r.Context().Done(), cause: func() error { return context.Cause(r.Context()) }, parts: n.exports[0]}
	if len(n.exports) > 1 {
		n.exports = n.exports[1:]
	}
	return &http.Response{StatusCode: http.StatusOK, Header: http.Header{}, Body: io.NopCloser(body)}, nil
}

type exportBody struct {
	node  *exportNode
	done  <-chan struct{}
	cause func() error

	parts []string
	part  strings.Reader
	read  int
}

func (b *exportBody) Read(p []byte) (int, error) {
	if b.part.Len() == 0 {
		if len(b.parts) == 0 {
			return 0, cmp.Or(b.node.end, io.EOF)
		}
		select {
		case <-time.After(b.node.pause):
		case <-b.done:
			return 0, b.cause()
		}
		b.part.Reset(b.parts[0])
		b.parts = b.parts[1:]
	}

	n, err := b.part.Read(p)
	b.read += n
	b.node.maxHeld = max(b.node.maxHeld, b.read-b.node.stdout.Len())
	return n, err
}

// run runs a command against the node on a fake clock, and answers yes to any question.
func (n *exportNode) run(t *testing.T, command string) (code int, stderr string) {
	t.Helper()
	network := apiHTTPClient.Transport
	apiHTTPClient.Transport = n
	defer func() { apiHTTPClient.Transport = network }()

	var errs bytes.Buffer
	synctest.Test(t, func(t *testing.T) {
		args := strings.Fields(command + " --url http://127.0.0.1:23200")
		code = runWithStreams(t.Context(), args, nil, strings.NewReader("y\n"), &n.stdout, &errs)
	})
	return code, errs.String()
}

// longExport returns the parts of an export with checkouts of 1 MiB that all have the same id.
func longExport(id string, checkouts int) []string {
	item := `{"id":"` + id + `","note":"` + strings.Repeat("x", 1<<20) + `"}`
	parts := []string{`{"checkouts":[`, item}
	for range checkouts - 1 {
		parts = append(parts, ",", item)
	}
	return append(parts, "]}\n")
}

const (
	exportOfCustomer  = "customers export ada"
	exportOfGuest     = "guests export ada@shop.example --yes"
	exportWithConsent = "guests export ada@shop.example"
)

func TestExportPrintsTheSameAsOtherJSON(t *testing.T) {
	for _, export := range []string{
		`{}`,
		`{"email":"a\u0026<b>","carts":[],"checkouts":[{"id":"1","metadata":{},"line_items":[{"options":{"a":"b"}}]},{"id":"2"}]}`,
		" {\"a\u202e\" : {\"b\":[1.50,null]},\n\"uncertain_cart_ids\":[\"\u2028\u009b\xff\"],\"c\":[[],[[]]]}\n",
	} {
		var want bytes.Buffer
		if err := printJSON(&want, json.RawMessage(export), "  "); err != nil {
			t.Fatal(err)
		}
		for _, command := range []string{exportOfCustomer, exportOfGuest, exportWithConsent} {
			n := &exportNode{exports: [][]string{{export}}}
			if code, stderr := n.run(t, command); code != 0 || n.stdout.String() != want.String() {
				t.Errorf("%s: got code %d, errors %q and\n%s\nwant\n%s", command, code, stderr, &n.stdout, &want)
			}
		}
	}
}

func TestLongExportIsPrintedAsItArrives(t *testing.T) {
	const checkouts, limit = 14, 12 << 20
	for _, command := range []string{exportOfCustomer, exportOfGuest, exportWithConsent} {
		n := &exportNode{exports: [][]string{longExport("c1", checkouts)}, pause: apiTimeout / 2}
		code, stderr := n.run(t, command)

		var export struct{ Checkouts []struct{} }
		if err := json.Unmarshal(n.stdout.Bytes(), &export); code != 0 || err != nil || len(export.Checkouts) != checkouts {
			t.Errorf("%s: got code %d, %d checkouts, %v and errors %q", command, code, len(export.Checkouts), err, stderr)
		}
		if command != exportWithConsent && n.maxHeld > limit { // its first response is never printed
			t.Errorf("%s: held %d bytes", command, n.maxHeld)
		}
	}
}

func TestLongExportThatFailsDoesNotLookComplete(t *testing.T) {
	parts := longExport("c1", 10)
	for name, test := range map[string]struct {
		node           *exportNode
		command, cause string
	}{
		"ends early":      {&exportNode{exports: [][]string{parts[:len(parts)-1]}}, exportOfCustomer, "incomplete"},
		"aborted at last": {&exportNode{exports: [][]string{parts}, end: errors.New("reset")}, exportOfGuest, "incomplete"},
		"silent":          {&exportNode{exports: [][]string{parts}, pause: 2 * apiTimeout}, exportOfCustomer, "sent nothing"},
		"new matches":     {&exportNode{exports: [][]string{parts, longExport("c2", 10)}}, exportWithConsent, "not confirmed"},
	} {
		code, stderr := test.node.run(t, test.command)
		if complete := json.Valid(test.node.stdout.Bytes()); code == 0 || complete || !strings.Contains(stderr, test.cause) {
			t.Errorf("%s: got code %d and errors %q; the output looks complete: %v", name, code, stderr, complete)
		}
	}
}
