//go:build release && unix

package guide

import (
	"encoding/json"
	"net/http"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"cartd/api/client"
	"cartd/internal/testutil"
	"cartd/test/internal/harness"
)

// A framework has the steps that differ between the shops.
type framework interface {
	// serverCommand returns a part of the command that starts the shop.
	serverCommand() string
	// logIn logs in as the user with the id 1, and returns the shop's page.
	logIn(p *project, browser *http.Client) (page string)
	// orderRows returns the shop's table of orders.
	orderRows(p *project) []orderRow
}

type orderRow struct {
	ID      json.Number
	Details *client.Checkout // nil until the webhook arrives
}

type django struct{}

// newDjangoProject prepares to follow pages in order. python has Django and the other libraries.
func newDjangoProject(t *testing.T, python string, pages ...string) *project {
	t.Helper()
	var blocks []block
	for _, page := range pages {
		blocks = append(blocks, readBlocks(t, page)...)
	}
	p := newProject(t, django{}, blocks)
	harness.NoError(t, os.Symlink(python, filepath.Join(p.bin, "python3")))
	return p
}

func (django) serverCommand() string { return "runserver" }

func (django) logIn(p *project, browser *http.Client) string {
	login := p.url + "/admin/login/?next=/"
	_, page := submit(p.t, browser, login, nil)
	csrf := regexp.MustCompile(`name="csrfmiddlewaretoken" value="(\w+)"`).FindStringSubmatch(page)[1]
	_, page = submit(p.t, browser, login, url.Values{"username": {"ada"}, "password": {"trial"}, "csrfmiddlewaretoken": {csrf}})
	return page
}

func (django) orderRows(p *project) (rows []orderRow) {
	var objects []struct {
		PK     json.Number
		Fields orderRow
	}
	p.decodeOutput("bash manage.sh dumpdata shop", &objects)
	for _, object := range objects {
		rows = append(rows, orderRow{object.PK, object.Fields.Details})
	}
	return rows
}

type rails struct{}

// newRailsProject prepares to follow the guide's first step and then the example's README, with Debian's gems and no network.
func newRailsProject(t *testing.T) *project {
	t.Helper()
	if err := exec.Command("/usr/bin/gem", "list", "--installed", "--exact", "rails").Run(); err != nil {
		testutil.Missing(t, "ruby-rails is not installed")
	}
	repository := testutil.Path()
	// The shop needs none of these gems, and Debian's packages for them are large.
	const skipped = " --skip-javascript --skip-sprockets --skip-spring --skip-listen --skip-bootsnap --skip-jbuilder --skip-system-test"
	offline := strings.NewReplacer("rails new .", "rails new ."+skipped, "bundle install", "bundle install --local", "/path/to/cartd", "'"+repository+"'")
	blocks := slices.Concat(readBlocks(t, firstShopGuide)[:1], readBlocks(t, "examples/rails/README.md"))
	for i, b := range blocks {
		blocks[i].text = offline.Replace(b.text)
	}
	p := newProject(t, rails{}, blocks)
	for _, name := range []string{"ruby", "rails", "bundle"} { // another Ruby may come first on the PATH
		harness.NoError(t, os.Symlink("/usr/bin/"+name, filepath.Join(p.bin, name)))
	}
	return p
}

func (rails) serverCommand() string { return "rails server" }

func (rails) logIn(p *project, browser *http.Client) string {
	_, page := submit(p.t, browser, p.url+"/login", nil)
	return page
}

func (rails) orderRows(p *project) (rows []orderRow) {
	p.decodeOutput("bin/rails runner 'puts Order.all.to_json'", &rows)
	return rows
}
