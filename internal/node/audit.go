package node

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"strconv"
	"sync"
	"time"

	"cartd/cart"
	"cartd/internal/ops/status"
)

const (
	// auditHost is the Host with which a node passes the audit command on to its peers; see statusHost.
	auditHost = "audit.cartd"

	auditStartTimeout = 10 * time.Second
	auditRelayTimeout = time.Second
	// auditReadTimeout keeps a database that hangs from delaying the status.
	auditReadTimeout = 500 * time.Millisecond
)

// serveAudit handles PUT /audit?rate=N, which starts a pass of the audit and makes all nodes of the region compare their
// memory with the store. The method is PUT because a malicious page cannot make an operator's browser send one.
func (n *Node) serveAudit(w http.ResponseWriter, r *http.Request) {
	pass, ok := n.startAudit(w, r)
	if !ok {
		return
	}
	n.relayAudit(r)
	w.Header().Set("Content-Type", "application/json")
	_ = json.NewEncoder(w).Encode(auditPassStatus(pass)) // fails only if the client has disconnected
}

// servePeerAudit handles the audit command that a peer has passed on. In a shared database, the peer has started the pass.
func (n *Node) servePeerAudit(w http.ResponseWriter, r *http.Request) {
	if n.config.DatabaseURL != "" {
		n.service.Recheck()
	} else {
		n.startAudit(w, r)
	}
}

// startAudit starts the pass that r asks for, or responds with an error.
func (n *Node) startAudit(w http.ResponseWriter, r *http.Request) (pass cart.AuditPass, ok bool) {
	rate := 0
	if query := r.URL.Query(); query.Has("rate") {
		var err error
		rate, err = strconv.Atoi(query.Get("rate"))
		inRange := rate >= 1 && rate <= MaxAuditRate
		if err != nil || !inRange {
			http.Error(w, fmt.Sprintf("rate must be 1 to %d carts a second", MaxAuditRate), http.StatusBadRequest)
			return pass, false
		}
	}
	if !n.serving.Load() {
		http.Error(w, "the node is starting or stopping", http.StatusServiceUnavailable)
		return pass, false
	}
	ctx, cancel := context.WithTimeout(r.Context(), auditStartTimeout)
	defer cancel()
	pass, err := n.service.StartAudit(ctx, rate)
	if err != nil {
		http.Error(w, err.Error(), http.StatusServiceUnavailable)
		return pass, false
	}
	n.log.Info("audit started on command", "rate", pass.Rate)
	return pass, true
}

// relayAudit passes the command on to the linked peers. A coordinator that misses it finds the pass in the database.
func (n *Node) relayAudit(r *http.Request) {
	if n.forwards == nil {
		return
	}
	ctx, cancel := context.WithTimeout(r.Context(), auditRelayTimeout)
	defer cancel()
	var all sync.WaitGroup
	for _, l := range n.region.Core().Status().Links {
		if !l.Up {
			continue
		}
		all.Go(func() {
			if err := n.relayAuditTo(ctx, l.Start, r.URL.RawQuery); err != nil {
				n.log.Warn("cannot pass the audit command on to a peer; run cartd audit at that node", "peer", l.Peer, "error", err)
			}
		})
	}
	all.Wait()
}

func (n *Node) relayAuditTo(ctx context.Context, start uint64, query string) error {
	response, err := n.askPeer(ctx, start, http.MethodPut, auditHost, "/audit?"+query)
	if err != nil {
		return err
	}
	defer response.Body.Close()
	if response.StatusCode != http.StatusOK {
		return fmt.Errorf("unexpected response %s", response.Status)
	}
	return nil
}

// refreshAudit reads the progress of the audit for a status request, because only the coordinator follows it. If that
// fails, the status shows what was last read.
func (n *Node) refreshAudit(ctx context.Context) {
	if !n.serving.Load() {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, auditReadTimeout)
	defer cancel()
	_ = n.service.RefreshAudit(ctx) // the status reports on the store
}

func auditStatus(s cart.AuditStatus) *status.Audit {
	return &status.Audit{
		Coordinator: s.Coordinator, Rate: s.Rate, Known: s.Known, Carts: s.Carts, Repaired: s.Repaired,
		Current: auditPassStatus(s.Current), Last: auditPassStatus(s.Last),
	}
}

func auditPassStatus(p cart.AuditPass) *status.AuditPass {
	if p.Number == 0 {
		return nil
	}
	return &status.AuditPass{
		Number: p.Number, Began: p.Began, Ended: p.Ended, Requested: p.Requested, Rate: p.Rate, Progress: p.Progress(),
		Carts: p.Carts, Repaired: p.Repaired, Queued: p.Queued, LeftOut: p.LeftOut, Error: p.Error,
	}
}
