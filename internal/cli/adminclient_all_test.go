package cli

import (
	"bytes"
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"cartd/internal/ops/status"
)

func TestStatusOfAllReportsEachProblem(t *testing.T) {
	member := func(port, start string) status.Member {
		return status.Member{Name: "127.0.0.1:" + port + "/" + start, StartID: start, GossipAddress: "127.0.0.1:" + port}
	}
	self, restarted := member("1", "a"), member("2", "c")
	docs := map[string]*status.Document{
		statusPath: {
			Node:    &self,
			Members: []status.Member{member("2", "b"), restarted, member("3", "d"), member("4", "e")},
			Links: []status.Link{
				{Peer: "127.0.0.1:2/b", StartID: "b"},
				{Peer: restarted.Name, StartID: "c", Up: true},
				{Peer: "127.0.0.1:5/f", StartID: "f"},
				{Peer: "127.0.0.1:6/10", StartID: "10", Draining: true},
			},
		},
		statusPath + "/c": {Node: &restarted},
	}
	admin := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		switch doc := docs[r.URL.Path]; {
		case doc != nil:
			_ = json.NewEncoder(w).Encode(doc)
		case r.URL.Path == statusPath+"/d":
			http.Error(w, "connection refused", http.StatusBadGateway)
		default:
			http.NotFound(w, r)
		}
	}))
	defer admin.Close()
	address := admin.Listener.Addr().String()
	code, stdout, stderr := cartd(t, "status", "--all", "--json", "--admin", address)
	const want = "cartd: 127.0.0.1:3: connection refused\n" +
		"127.0.0.1:4: no status was relayed, as happens while a node starts or stops; retry, or list its admin address in --admin\n" +
		"127.0.0.1:5: the node was lost\n"
	if code != 1 || strings.Count(stdout, "\n") != 2 || stderr != want {
		t.Errorf("got exit code %d, want 1 and two documents; output:\n%s%s", code, stdout, stderr)
	}
	if code, stdout, _ := cartd(t, "status", "--all", "--admin", address); code != int(exitAtRisk) {
		t.Errorf("got exit code %d, want %d; output:\n%s", code, exitAtRisk, stdout)
	}
}

// A node whose address has changed is no longer a member, but keeps serving over the links that it dials.
func TestStatusOfAllIncludesLinkedNonMembers(t *testing.T) {
	self := status.Member{Name: "127.0.0.1:1/a", StartID: "a"}
	peer := status.Member{Name: "127.0.0.1:2/b", StartID: "b"}
	moved := status.Member{Name: "127.0.0.1:3/c", StartID: "c"}
	linked := []status.Link{{Peer: moved.Name, StartID: "c", Up: true}}
	stopping := []status.Link{{Peer: moved.Name, StartID: "c", Up: true, Draining: true}}

	for name, test := range map[string]struct {
		ownLinks, peerLinks []status.Link
		documents           int
		stderr              string
	}{
		"linked with both": {ownLinks: linked, peerLinks: linked, documents: 3},
		"stopping":         {ownLinks: stopping, peerLinks: stopping, documents: 2},
		"linked only with the peer": {
			peerLinks: linked, documents: 2,
			stderr: "cartd: 127.0.0.1:3: cannot be reached from here, but has a link to 127.0.0.1:2\n",
		},
	} {
		t.Run(name, func(t *testing.T) {
			docs := map[string]*status.Document{
				statusPath:        {Node: &self, Members: []status.Member{peer}, Links: test.ownLinks},
				statusPath + "/b": {Node: &peer, Members: []status.Member{self}, Links: test.peerLinks},
				statusPath + "/c": {Node: &moved},
			}
			admin := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
				_ = json.NewEncoder(w).Encode(docs[r.URL.Path])
			}))
			defer admin.Close()

			_, stdout, stderr := cartd(t, "status", "--all", "--json", "--admin", admin.Listener.Addr().String())
			if strings.Count(stdout, "\n") != test.documents || stderr != test.stderr {
				t.Errorf("want %d documents and the error %q, got:\n%s%s", test.documents, test.stderr, stdout, stderr)
			}
		})
	}
}

func TestAdminFollowsAdminListen(t *testing.T) {
	address := fakeAdmin(t, new(status.Document))
	port := strings.TrimPrefix(address, "127.0.0.1")
	for _, environ := range []string{
		"CARTD_ADMIN_LISTEN=" + address, "CARTD_ADMIN_LISTEN=" + port, "CARTD_ADMIN_LISTEN=0.0.0.0" + port,
		"CARTD_ADMIN_LISTEN=127.0.0.1:1 CARTD_ADMIN=" + address,
	} {
		for _, command := range []string{"status", "healthcheck"} {
			var out bytes.Buffer
			if code := Run(t.Context(), []string{command}, strings.Fields(environ), &out, &out); code != 0 {
				t.Errorf("%s %s: exit code %d: %s", environ, command, code, &out)
			}
		}
	}
}
