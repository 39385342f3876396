package main

import (
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"cartd/internal/testutil/filetest"
)

// crashPoints is added to the packages that run the ledger's transactions. A file names a method of the ledger, and the point in its
// transaction at which the process is killed: after so many statements, or after the commit if there are fewer.
const crashPoints = `
func crashPoint() int {
	plan, _ := crashos.ReadFile(crashos.Getenv("CRASH_PLAN"))
	method, point, _ := strings.Cut(string(plan), " ")
	n, err := crashconv.Atoi(point)
	if err != nil || !strings.Contains(string(crashdebug.Stack()), "(*Ledger)."+method+"(") {
		return -1
	}
	return n
}

func crash(now bool, when string) {
	if now {
		println("crash", when)
		self, _ := crashos.FindProcess(crashos.Getpid())
		self.Kill()
		select {}
	}
}
`

func buildWithCrashPoints(t *testing.T) string {
	const sqlite, postgres = "cart/checkout/sqlite/database.go", "cart/postgres/sidecar.go"
	o := newOverlay(t)
	for _, file := range []string{sqlite, postgres} {
		o.insert(file, "import (", `crashos "os"; crashconv "strconv"; crashdebug "runtime/debug"`)
		o.insert(file, "", crashPoints)
	}
	const atEnd = `; point := crashPoint(); defer crash(point >= 0, "after the commit")`
	o.insert(sqlite, "queries := make([]query, len(t))", atEnd)
	o.insert(sqlite, "func(tx *sql.Tx) (err error) {", `defer crash(point == len(t), "before the commit")`)
	o.insert(sqlite, "for i, q := range queries {", `crash(point == i, "before a statement")`)
	o.insert(postgres, `b.Queue("COMMIT")`, atEnd+`
		if 0 <= point && point < b.Len() {
			b.QueuedQueries = b.QueuedQueries[:point]
			conn.SendBatch(ctx, &b).Close()
			crash(true, "before a statement")
		}`)
	program := filepath.Join(t.TempDir(), "cartd")
	o.build(program)
	return program
}

// TestCheckoutCrashes kills a node within each transaction of a sale. The cart is cleared between the last two.
func TestCheckoutCrashes(t *testing.T) {
	t.Parallel()
	build(t)
	program := buildWithCrashPoints(t)
	onBothLedgers(t, func(t *testing.T, where []string) {
		c := crashingNode{t: t, program: program, plan: filetest.New(t, ""), where: where}
		c.hooks = receiveWebhooks(t, func(*http.Request, []byte) int { return http.StatusGone }) // so all events stay in the outbox
		c.restart()
		stride := 5
		if *ledgerFull {
			stride = 1
		}
		for _, step := range []saleStep{
			{"Survey", "", ""},
			{"Insert", "", "open"},
			{"Get", "open", "open"},
			{"Sell", "open", "completed"},
			{"MarkCleared", "completed", "completed"},
		} {
			for point, committed := 0, false; !committed; point += stride {
				committed = c.try(step, point)
			}
		}
		t.Logf("%d crashes; the cart was right %v after a restart at the latest", c.crashes, c.slowest.Round(time.Millisecond))
	})
}

// saleStep is a method of the ledger, with the state of the checkout before and after its commit.
type saleStep struct{ method, before, after string }

type crashingNode struct {
	*process
	t             *testing.T
	program, plan string
	where, hooks  []string
	crashes       int
	slowest       time.Duration
}

func (c *crashingNode) arm(plan string) {
	if err := os.WriteFile(c.plan, []byte(plan), 0o600); err != nil {
		c.t.Fatal(err)
	}
}

func (c *crashingNode) restart() {
	c.arm("")
	cmd := exec.Command(c.program, slices.Concat(listening(), c.where, c.hooks)...)
	cmd.Env = []string{"CRASH_PLAN=" + c.plan}
	if c.process = launchCommand(c.t, cmd); c.api == "" {
		c.t.Fatalf("cartd did not start:\n%s", c.output())
	}
}

// try crashes a sale of two units, of a cart that has a third, and reports whether that was after the commit.
func (c *crashingNode) try(step saleStep, point int) (committed bool) {
	u := c.newPurchase()
	expect(c.t, http.StatusOK, c.process, "POST", u.path()+"/line-items", `{"sku":"TEE-RED"}`)
	committed = c.crash(u, step, point)
	began := time.Now()
	c.restart()
	state := step.before
	if committed {
		state = step.after
	}
	what := fmt.Sprintf("after a crash at point %d of %s", point, step.method)
	c.want(u, state, what)
	c.crashes, c.slowest = c.crashes+1, max(c.slowest, time.Since(began))
	c.pay(u)
	c.want(u, "completed", what+", and a retry")
	return committed
}

func (c *crashingNode) crash(u purchase, step saleStep, point int) (committed bool) {
	// What comes before the step is done unarmed: the work in the background calls some of the same methods.
	path, body, headers := u.path()+"/checkout", "", u.opening
	if step.before != "" {
		path, body, headers = completion(expect(c.t, http.StatusCreated, c.process, "POST", path, body, headers...).cart.ID), "{}", nil
	}
	if step.before == "completed" {
		expect(c.t, http.StatusOK, c.process, "POST", path, body)
	}
	c.arm(fmt.Sprint(step.method, " ", point))
	await(c.t, "the node crashes in "+step.method, func() bool {
		_, _ = c.call("POST", path, body, headers...) // no answer is expected
		return c.ended()
	})
	return strings.Contains(c.output(), "crash after the commit")
}

// want checks that checkout, outbox and cart agree.
func (c *crashingNode) want(u purchase, state, when string) {
	want := map[string]struct{ events, units int }{"": {0, 3}, "open": {1, 3}, "completed": {2, 1}}[state]
	got, events := c.checkoutStates(u), strings.Count(cartdWebhooks(c.t, c.where, "list", "--json"), u.cart)
	if got != state || events != want.events {
		c.t.Fatalf("%s: the checkouts are %q with %d events, not %q with %d", when, got, events, state, want.events)
	}
	c.awaitUnits(u, want.units)
}
