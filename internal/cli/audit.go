package cli

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"cartd/internal/base/program"
	"cartd/internal/node"
	"cartd/internal/ops/status"
)

const (
	auditStartTimeout = 15 * time.Second // longer than the node's own
	auditPollEvery    = 500 * time.Millisecond
	auditReportEvery  = 10 * time.Second
	// auditLostAfter is how long --wait goes on without news of its pass. It outlasts a restart or a failover.
	auditLostAfter = 2 * time.Minute
)

func auditCommand(environ []string) *cobra.Command {
	var c adminConfig
	var rate int
	var wait bool
	cmd := &cobra.Command{
		Use:   "audit",
		Short: "Check all stored carts now, and repair them from other regions",
		Long: "Start a pass of the audit, which otherwise runs daily. It restores the carts that this region's database has lost and\n" +
			"another region has, and finishes interrupted login merges and erasures. Every node of the region also saves the carts\n" +
			"in its memory again if the database lacks them.\n\n" +
			"Run it on the machine of one node of the region. The new pass replaces a running one, and continues across restarts and\n" +
			"after this command has ended. cartd status shows its progress.\n\n" +
			"Exit with 1 if the pass cannot be started or, with --wait, if it is lost or had to leave out a region.",
		Args: usageArgs(cobra.NoArgs),
		RunE: func(cmd *cobra.Command, _ []string) error {
			if err := c.load(cmd, environ); err != nil {
				return err
			}
			inRange := rate >= 1 && rate <= node.MaxAuditRate
			if cmd.Flags().Changed("rate") && !inRange {
				return usageError{fmt.Errorf("--rate is %d; it must be 1 to %d", rate, node.MaxAuditRate)}
			}
			return runAudits(cmd.Context(), cmd.OutOrStdout(), c.fetchStatuses(cmd.Context()), rate, wait)
		},
	}
	c.addressFlag(cmd.Flags())
	cmd.Flags().IntVar(&rate, "rate", 0, "carts to check per second in this pass, instead of the nodes' --audit-rate")
	cmd.Flags().BoolVar(&wait, "wait", false, "show progress until the pass has ended, and print what it repaired")
	program.NoVariable(cmd.Flags().Lookup("rate"))
	program.NoVariable(cmd.Flags().Lookup("wait"))
	return cmd
}

// storeAudit is a pass through one store, and the nodes that report on it.
type storeAudit struct {
	scope     string // see [status.Reading.AuditScope]
	addresses []string
	pass      status.AuditPass
	before    *status.Audit // as reported before the command; may be nil
}

// runAudits starts one pass for each store of the nodes that responded.
func runAudits(ctx context.Context, w io.Writer, readings []status.Reading, rate int, wait bool) error {
	var audits []*storeAudit
	for _, r := range status.Answers(readings) {
		i := slices.IndexFunc(audits, func(a *storeAudit) bool { return a.scope == r.AuditScope() })
		if i < 0 {
			i, audits = len(audits), append(audits, &storeAudit{scope: r.AuditScope()})
		}
		if r.Status.Store != nil { // a node that is starting has no scope yet
			audits[i].addresses = append(audits[i].addresses, r.Address)
			audits[i].before = r.Status.Audit
		}
	}
	audits = slices.DeleteFunc(audits, func(a *storeAudit) bool { return len(a.addresses) == 0 })
	if len(audits) == 0 {
		return errors.Join(status.Failures(readings), errors.New("no node is serving"))
	}

	started, errs := startAudits(ctx, w, audits, rate)
	for _, a := range started {
		if wait {
			errs = append(errs, a.wait(ctx, w))
		}
	}
	if !wait && len(started) > 0 {
		fmt.Fprintln(w, "cartd status shows its progress")
	}
	return errors.Join(errs...)
}

// startAudits returns the audits that have started. Once one has, a store whose nodes all run on other machines is no error.
func startAudits(ctx context.Context, w io.Writer, audits []*storeAudit, rate int) (started []*storeAudit, errs []error) {
	var remote []*storeAudit
	var others otherMachines
	for _, a := range audits {
		switch isRemote, err := a.start(ctx, rate); {
		case isRemote:
			remote = append(remote, a)
			others = append(others, a.addresses...)
		case err != nil:
			errs = append(errs, err)
		default:
			started = append(started, a)
		}
	}
	if len(started) == 0 {
		return nil, append(errs, others.advice())
	}

	for _, a := range remote {
		if a.findRelayed(ctx) {
			started = append(started, a)
		} else {
			fmt.Fprintf(w, "%s: not started: %v\n", a.scope, otherMachines(a.addresses).advice())
		}
	}
	for _, a := range started {
		fmt.Fprintf(w, "%s: audit started at %d carts a second\n", a.scope, a.pass.Rate)
	}
	return started, errs
}

// start starts the pass at the first node that can. If it fails, it reports whether all nodes run on other machines.
func (a *storeAudit) start(ctx context.Context, rate int) (isRemote bool, _ error) {
	path := "/audit"
	if rate > 0 {
		path += "?rate=" + strconv.Itoa(rate)
	}

	var errs []error
	var others otherMachines
	for _, address := range a.addresses {
		switch err := a.startAt(ctx, address, path); {
		case err == nil:
			return false, nil
		case errors.Is(err, errOtherMachine):
			others = append(others, address)
		default:
			errs = append(errs, fmt.Errorf("%s: %w", address, err))
		}
	}
	return len(errs) == 0, errors.Join(append(errs, others.advice())...)
}

// findRelayed reports whether a pass has started since the command began. On SQLite, the node that accepts the command starts
// one at each of its peers before it responds.
func (a *storeAudit) findRelayed(ctx context.Context) bool {
	if a.before == nil || !a.before.Known {
		return false
	}
	latest := cmp.Or(a.before.Current, a.before.Last, new(status.AuditPass))
	a.pass.Number = latest.Number + 1

	p, err := a.poll(ctx)
	if err != nil {
		return false
	}
	a.pass = *p
	return true
}

func (a *storeAudit) startAt(ctx context.Context, address, path string) error {
	ctx, cancel := context.WithTimeout(ctx, auditStartTimeout)
	defer cancel()
	code, body, err := sendCommand(ctx, http.MethodPut, address, path)
	switch {
	case err != nil:
		return err
	case code == http.StatusOK:
		return json.Unmarshal(body, &a.pass)
	}
	return fmt.Errorf("cannot start the audit: %d %q", code, strings.TrimSpace(string(body)))
}

// wait reports progress until the pass has ended, or a later one that has replaced it.
func (a *storeAudit) wait(ctx context.Context, w io.Writer) error {
	ticker := time.NewTicker(auditPollEvery)
	defer ticker.Stop()
	seen, reported := time.Now(), time.Now()
	for {
		select {
		case <-ctx.Done():
			return fmt.Errorf("%s: stopped waiting; the audit continues", a.scope)
		case <-ticker.C:
		}
		p, err := a.poll(ctx)
		switch {
		case err != nil && time.Since(seen) > auditLostAfter:
			return fmt.Errorf("%s: %w", a.scope, err)
		case err != nil:
		case !p.Ended.IsZero():
			return a.reportEnd(w, p)
		default:
			seen = time.Now()
			if time.Since(reported) >= auditReportEvery {
				reported = seen
				a.reportProgress(w, p)
			}
		}
	}
}

// poll returns the pass, or a later one, from the first node that knows of it.
func (a *storeAudit) poll(ctx context.Context) (*status.AuditPass, error) {
	cause := errors.New("the nodes no longer know of this pass, as after a restore; run cartd audit again")
	for _, address := range a.addresses {
		doc, _, err := fetchDocument(ctx, address, statusPath)
		if err != nil {
			cause = fmt.Errorf("cannot follow the audit: %s: %w", address, err)
			continue
		}
		if doc.Audit == nil {
			continue
		}
		for _, p := range []*status.AuditPass{doc.Audit.Last, doc.Audit.Current} {
			if p != nil && p.Number >= a.pass.Number {
				return p, nil
			}
		}
	}
	return nil, cause
}

func (a *storeAudit) reportProgress(w io.Writer, p *status.AuditPass) {
	retrying := ""
	if p.Error != "" {
		retrying = "; retrying: " + printable(p.Error)
	}
	fmt.Fprintf(w, "%s: %d%% done: %s%s\n", a.scope, p.Percent(), p.Counts(), retrying)
}

func (a *storeAudit) reportEnd(w io.Writer, p *status.AuditPass) error {
	fmt.Fprintf(w, "%s: audit completed in %s: %s\n", a.scope, status.InWords(max(0, p.Ended.Sub(p.Began))), p.Counts())
	if len(p.LeftOut) > 0 {
		return fmt.Errorf("%s: the audit left out %s, which did not respond; run it again later",
			a.scope, printable(strings.Join(p.LeftOut, ", ")))
	}
	return nil
}
