package node

import (
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"regexp"
	"testing"
	"time"

	"cartd/internal/testutil"
	"cartd/internal/testutil/pgtest"
)

// loggedStatement matches a statement in the log of a server with log_statement=all, which includes BEGIN and pings.
var loggedStatement = regexp.MustCompile(`LOG:  (?:statement|execute [^:]*): (.{0,100})`)

func TestIdleNodeRunsFewStatements(t *testing.T) {
	testutil.SkipUnlessLong(t)
	t.Parallel()
	const (
		perSecond = 5
		window    = 10 * time.Second
		windows   = 4 // the first ones include the work after startup
	)
	for name, config := range map[string]func(*testing.T) Config{
		"standalone": standaloneConfig,
		"region":     func(t *testing.T) Config { return regionConfig(t, "") },
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			receiver := httptest.NewServer(http.NotFoundHandler())
			t.Cleanup(receiver.Close)
			log := filepath.Join(t.TempDir(), "log")
			c := config(t)
			c.DatabaseURL = pgtest.StartWith(t, pgtest.Options{Log: log, Settings: []string{"log_statement=all"}}).URL
			c.Checkout.WebhookURL = receiver.URL
			mustStart(t, c)
			logged := func() [][][]byte {
				text, err := os.ReadFile(log)
				if err != nil {
					t.Fatal(err)
				}
				return loggedStatement.FindAllSubmatch(text, -1)
			}
			counts := make(map[string]int)
			for range windows {
				start, before := time.Now(), len(logged())
				<-time.After(window)
				statements := logged()[before:]
				rate := float64(len(statements)) / time.Since(start).Seconds()
				t.Logf("%.1f statements per second", rate)
				if rate > 0 && rate <= perSecond {
					return
				}
				clear(counts)
				for _, s := range statements {
					counts[string(s[1])]++
				}
			}
			for statement, n := range counts {
				t.Logf("%4d %s", n, statement)
			}
			t.Errorf("want at most %d statements per second", perSecond)
		})
	}
}
