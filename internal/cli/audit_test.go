package cli

import (
	"bytes"
	"encoding/json"
	"errors"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"

	"cartd/internal/ops/status"
)

// auditNode is an admin listener that responds to the audit command with code, and then reports the pass as last.
func auditNode(t *testing.T, region string, code int, last status.AuditPass, starts *atomic.Int32) status.Reading {
	doc := &status.Document{Node: &status.Member{Region: region}, Store: &status.Store{Kind: "postgres"}, Audit: &status.Audit{Known: true, Last: &last}}
	mux := http.NewServeMux()
	mux.HandleFunc("GET "+statusPath, func(w http.ResponseWriter, _ *http.Request) { _ = json.NewEncoder(w).Encode(doc) })
	mux.HandleFunc("PUT /audit", func(w http.ResponseWriter, r *http.Request) {
		if rate := r.URL.Query().Get("rate"); rate != "50" {
			t.Errorf("the rate is %q, want 50", rate)
		}
		w.WriteHeader(code)
		if code == http.StatusOK {
			starts.Add(1)
			_ = json.NewEncoder(w).Encode(status.AuditPass{Number: 7, Rate: 50})
		}
	})
	server := httptest.NewServer(mux)
	t.Cleanup(server.Close)
	return status.Reading{Address: server.Listener.Addr().String(), Status: doc}
}

func TestAudit(t *testing.T) {
	type node struct {
		region string
		code   int
	}
	for name, c := range map[string]struct {
		nodes         []node
		leftOut       []string
		starts        int32
		want, wantErr string
	}{
		"once per region":      {[]node{{"eu", 200}, {"eu", 200}, {"us", 200}}, nil, 2, "region us: audit completed in 0s: 9 carts, 2 repaired", ""},
		"at the next node":     {[]node{{"eu", 404}, {"eu", 503}, {"eu", 200}}, nil, 1, "region eu: audit started at 50 carts a second", ""},
		"region left out":      {[]node{{"eu", 200}}, []string{"us"}, 1, "2 repaired", "left out us"},
		"at the local node":    {[]node{{"eu", 403}, {"eu", 200}}, nil, 1, "region eu: audit completed", ""},
		"in the local region":  {[]node{{"us", 403}, {"eu", 200}}, nil, 1, "region us: not started: a node accepts this command only", ""},
		"from another machine": {[]node{{"eu", 403}, {"eu", 403}}, nil, 0, "", "run it on the machine or in the container of 127.0.0.1:"},
		"the local node fails": {[]node{{"eu", 403}, {"eu", 503}, {"us", 200}}, nil, 1, "", "cannot start the audit: 503"},
		"no node":              {nil, nil, 0, "", "it is lost"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			var starts atomic.Int32
			last := status.AuditPass{Number: 7, Carts: 9, Repaired: 2, LeftOut: c.leftOut}
			last.Ended = last.Began.Add(1)
			readings := []status.Reading{{Err: errors.New("it is lost")}}
			for _, n := range c.nodes {
				readings = append(readings, auditNode(t, n.region, n.code, last, &starts))
			}
			var out bytes.Buffer
			err := runAudits(t.Context(), &out, readings, 50, true)
			if (err == nil) != (c.wantErr == "") || err != nil && !strings.Contains(err.Error(), c.wantErr) {
				t.Errorf("got the error %v, want %q", err, c.wantErr)
			}
			if starts.Load() != c.starts || !strings.Contains(out.String(), c.want) {
				t.Errorf("started %d passes and printed %q, want %d and %q", starts.Load(), &out, c.starts, c.want)
			}
		})
	}
}

// On SQLite each node has a pass of its own, and the node that accepts the command passes it on.
func TestAuditWaitsForPeersOnOtherMachines(t *testing.T) {
	t.Parallel()
	var starts atomic.Int32
	last := status.AuditPass{Number: 7, Carts: 9}
	last.Ended = last.Began.Add(1)
	readings := []status.Reading{auditNode(t, "eu", 403, last, &starts), auditNode(t, "eu", 200, last, &starts)}
	for i := range readings {
		readings[i].Status = &status.Document{Store: &status.Store{Kind: "sqlite"}, Audit: &status.Audit{Known: true, Last: &status.AuditPass{Number: 6}}}
	}

	var out bytes.Buffer
	err := runAudits(t.Context(), &out, readings, 50, true)

	if err != nil || strings.Count(out.String(), "audit completed") != 2 {
		t.Errorf("got %v and %q, want two completed passes", err, &out)
	}
}

func TestAuditRates(t *testing.T) {
	for _, args := range [][]string{{"audit", "--rate", "0"}, {"audit", "--rate", "1000001"}, {"check", "--audit-rate", "-1"}} {
		var out bytes.Buffer
		if code := Run(t.Context(), args, nil, &out, &out); code != 2 || !strings.Contains(out.String(), "to 1000000") {
			t.Errorf("cartd %v exited with %d and printed %q, want 2 and the range", args, code, &out)
		}
	}
	if c, err := ParseServeFlags(nil, []string{"CARTD_AUDIT_RATE=0"}); err != nil || c.AuditRate != 0 {
		t.Errorf("CARTD_AUDIT_RATE=0 gives the rate %d, %v", c.AuditRate, err)
	}
}
