//go:build release && unix

package guide

import (
	"encoding/json"
	"fmt"
	"maps"
	"net/http"
	"net/http/cookiejar"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"testing"

	"github.com/jackc/pgx/v5"

	"cartd/api/client"
	"cartd/internal/testutil"
	"cartd/internal/testutil/feedtest"
	"cartd/internal/testutil/pgtest"
	"cartd/test/internal/harness"
)

const oldGuests = 2000 // as in the guide

// existingShop is the project of docs/existing-shop.md.
type existingShop struct {
	*project
	nodes    []string // two of eu, and then two of us
	redisURL string
	postgres *pgtest.Server
	eu       string // the database's URL
	copies   *pgx.Conn

	mu   sync.Mutex
	want map[string]harness.Quantities // the lines that each old key stands for
}

// TestExistingShop follows the guide. During the move, a node is killed, the other region moves the same carts, and shoppers add
// with the old code and the new.
func TestExistingShop(t *testing.T) {
	s := newExistingShop(t)
	s.followThrough("cart:u:ada STAPLER")
	s.addOddCarts()

	var disturbances sync.WaitGroup
	disturbances.Go(s.killNodeDuringMove)
	disturbances.Go(s.moveInOtherRegion)
	disturbances.Go(s.shopDuringMove)
	t.Cleanup(disturbances.Wait)
	s.followThrough("./shop move")
	disturbances.Wait()
	s.wantEachCartMovedOnce()

	s.followThrough("/paid")
	delete(s.want, "cart:s:guest1")
	s.want["cart:u:ada"] = harness.Quantities{"STAPLER": 1, "PEN": 1}
	s.visit("newcomer", "PEN")
	s.logInAndOrder("guest200", "bob")
	if want := `{"sku":"STAPLER","quantity":1}`; !strings.Contains(s.read("shell.log"), want) {
		t.Errorf("the commands have not printed %s", want)
	}

	s.followThrough("./shop warehouse")
	s.awaitWarehouse()
	s.eraseAndRestart()

	s.followThrough("./shop back")
	s.wantCartsBack()
	s.wantAllFollowed()
}

func newExistingShop(t *testing.T) *existingShop {
	s := &existingShop{redisURL: "redis://" + harness.FreeAddress(t), postgres: pgtest.Start(t), want: make(map[string]harness.Quantities)}
	replacements := []string{
		"/path/to/cartd/examples", "'" + testutil.Path() + "'/examples", "/path/to/cartd", "'" + testutil.Path() + "'",
		"redis://127.0.0.1:6390", s.redisURL, "--port 6390", "--port " + s.redisURL[strings.LastIndex(s.redisURL, ":")+1:],
		"kill $(jobs -p)", "", // the test reads Redis afterward
	}
	for _, port := range []string{"8080", "8090", "8180", "8190"} {
		s.nodes = append(s.nodes, freeNodeAddress(t))
		replacements = append(replacements, "127.0.0.1:"+port, s.nodes[len(s.nodes)-1])
	}

	var blocks []block
	for _, match := range fenced.FindAllStringSubmatch(testutil.ReadFile(t, existingShopGuide), -1) {
		if match[1] == "sh" {
			blocks = append(blocks, block{text: strings.NewReplacer(replacements...).Replace(match[2])})
		}
	}
	s.project = newProject(t, nil, blocks)

	s.eu = s.postgres.Database(t, "eu")
	warehouse := s.postgres.Database(t, "warehouse")
	s.copies = harness.ConnectTo(t, warehouse)
	s.run(fmt.Sprintf("unset CARTD_RATE_LIMIT; PATH=$PATH:'%s'; export EU_DATABASE='%s' US_DATABASE='%s' WAREHOUSE_DATABASE='%s'",
		pgtest.Programs(t), s.eu, s.postgres.Database(t, "us"), warehouse))

	for i := 1; i <= oldGuests; i++ {
		s.want[fmt.Sprint("cart:s:guest", i)] = harness.Quantities{"PEN": i%9 + 1, "PAPER": 1}
	}
	s.want["cart:u:ada"] = harness.Quantities{"STAPLER": 1}
	return s
}

// redis runs redis-cli, and returns its output. It may be called from any goroutine.
func (s *existingShop) redis(args ...string) string {
	cmd := exec.Command("redis-cli", append([]string{"-u", s.redisURL}, args...)...)
	cmd.Dir = s.dir
	output, err := cmd.Output()
	if err != nil {
		s.t.Errorf("redis-cli %v: %v", args, err)
	}
	return strings.TrimSpace(string(output))
}

// hashes returns the Redis hashes whose keys match a pattern.
func (s *existingShop) hashes(pattern string) (all map[string]map[string]string) {
	const script = `local all = {}
		for _, key in ipairs(redis.call('KEYS', ARGV[1])) do
			local fields = redis.call('HGETALL', key)
			all[key] = {}
			for i = 1, #fields, 2 do all[key][fields[i]] = fields[i+1] end
		end
		return cjson.encode(all)`
	harness.NoError(s.t, json.Unmarshal([]byte(s.redis("EVAL", script, "0", pattern)), &all))
	return all
}

// addOddCarts adds customers, a withdrawn product, an invalid line, and a cart that needs several batches.
func (s *existingShop) addOddCarts() {
	long := make(harness.Quantities)
	for i := range 150 {
		long[fmt.Sprint("OLD-", i)] = 1
	}
	odd := map[string]harness.Quantities{"cart:s:long": long, "cart:s:withdrawn": {"PEN": 1, "FAX": 2}, "cart:u:Zoë": {"PEN": 3}}
	for i := range 50 {
		odd[fmt.Sprint("cart:u:customer", i)] = harness.Quantities{"PAPER": i + 1}
	}

	for key, lines := range odd {
		args := []string{"HSET", key}
		for sku, quantity := range lines {
			args = append(args, sku, strconv.Itoa(quantity))
		}
		s.redis(args...)
	}
	maps.Copy(s.want, odd)
	s.redis("HSET", "cart:s:withdrawn", "PAPER", "-1")
}

// awaitMoved waits until the move has begun with n carts, and reports whether others are left.
func (s *existingShop) awaitMoved(n int) (unfinished bool) {
	for s.t.Context().Err() == nil {
		begun, _ := strconv.Atoi(s.redis("EVAL", "return #redis.call('KEYS', 'moved:*')", "0"))
		if begun >= n {
			return begun < oldGuests
		}
	}
	return false
}

// killNodeDuringMove kills the node that the job and the shop use.
func (s *existingShop) killNodeDuringMove() {
	text, err := os.ReadFile(filepath.Join(s.dir, "eu", strings.ReplaceAll(s.nodes[0], ":", "_"), "pid"))
	pid, _ := strconv.Atoi(strings.TrimSpace(string(text)))
	if err != nil || pid <= 0 || !s.awaitMoved(oldGuests/5) {
		s.t.Errorf("cannot kill the process %d during the move: %v", pid, err)
		return
	}
	if err := syscall.Kill(pid, syscall.SIGKILL); err != nil {
		s.t.Error(err)
	}
}

func (s *existingShop) moveInOtherRegion() {
	s.awaitMoved(1)
	job := exec.CommandContext(s.t.Context(), "bash", "-c", "set -a; . eu/backend.env; exec ./shop move")
	job.Dir = s.dir
	job.Env = append(harness.Environment(), "REDIS_URL="+s.redisURL, "CARTD_URL=http://"+s.nodes[2])
	if output, err := job.CombinedOutput(); err != nil {
		s.t.Errorf("the move in us: %v\n%s", err, output)
	}
}

// shopDuringMove adds to old carts with the old code, and then with the new.
func (s *existingShop) shopDuringMove() {
	s.awaitMoved(1)
	for i := 2; i < 100 && s.t.Context().Err() == nil; i++ {
		session := fmt.Sprint("guest", i)
		key := "cart:s:" + session
		if !strings.Contains(s.redis("--eval", "old-add.lua", key, "moved:"+key, ",", "PAPER", "1"), "has moved") {
			s.count(key, "PAPER")
		}
		s.visit(session, "STAPLER", "PEN")
	}
}

func (s *existingShop) count(key, sku string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.want[key] == nil {
		s.want[key] = make(harness.Quantities)
	}
	s.want[key][sku]++
}

// visit adds products at the new shop, in a browser that has only the old session's cookie.
func (s *existingShop) visit(session string, skus ...string) {
	jar, _ := cookiejar.New(nil) // never fails
	address, _ := url.Parse(s.url)
	jar.SetCookies(address, []*http.Cookie{{Name: "session", Value: session}})

	for _, sku := range skus {
		response, err := (&http.Client{Jar: jar}).PostForm(s.url+"/add", url.Values{"sku": {sku}})
		if err != nil {
			s.t.Error(err)
			return
		}
		response.Body.Close()
		if response.StatusCode != http.StatusOK {
			s.t.Errorf("%s cannot add: %s", session, response.Status)
			return
		}
		s.count("cart:s:"+session, sku)
	}
}

// logInAndOrder places an order that stays unpaid, as the first request of a customer without a cart in the old store.
func (s *existingShop) logInAndOrder(session, customer string) {
	s.redis("SET", "session:"+session, customer)
	s.run(fmt.Sprintf("curl -fsS -b session=%s -X POST $SHOP_URL/orders > /dev/null", session))
	s.want["cart:u:"+customer] = s.want["cart:s:"+session]
	delete(s.want, "cart:s:"+session)
}

// staff reads from a node with the admin key.
func (s *existingShop) staff(node int) (*harness.Process, []string) {
	key, _, _ := strings.Cut(s.read("eu/admin.key"), "\n")
	return &harness.Process{T: s.t, API: "http://" + s.nodes[node]}, []string{"Authorization", "Bearer " + key}
}

func (s *existingShop) listCarts(node int) (map[string]client.Cart, error) {
	p, key := s.staff(node)
	return feedtest.List(p.Getter(key...))
}

func quantitiesOf(c client.Cart) harness.Quantities {
	quantities := make(harness.Quantities)
	for _, line := range c.LineItems {
		quantities[line.SKU] = line.Quantity
	}
	return quantities
}

// wantEachCartMovedOnce requires that both regions have each old cart's lines in its recorded cart, and no other lines.
func (s *existingShop) wantEachCartMovedOnce() {
	records := s.hashes("moved:*")
	for _, node := range []int{1, 3} {
		harness.Eventually(s.t, func() error {
			carts, err := s.listCarts(node)
			if err != nil {
				return err
			}

			for key, want := range s.want {
				var moved struct{ ID string }
				if err := json.Unmarshal([]byte(records["moved:"+key]["done"]), &moved); err != nil {
					return fmt.Errorf("%s is not moved: %w", key, err)
				}
				if got := quantitiesOf(carts[moved.ID]); !maps.Equal(got, want) {
					return fmt.Errorf("%s has %v, want %v", key, got, want)
				}
				delete(carts, moved.ID)
			}
			for id, spare := range carts {
				if len(spare.LineItems) > 0 {
					return fmt.Errorf("the spare cart %s has %v", id, quantitiesOf(spare))
				}
			}
			return nil
		})
	}
}

// awaitWarehouse waits until the warehouse has exactly the carts of eu, and their lines in its view.
func (s *existingShop) awaitWarehouse() {
	harness.Eventually(s.t, func() error {
		carts, err := s.listCarts(1)
		if err != nil {
			return err
		}
		rows, _ := s.copies.Query(s.t.Context(), "SELECT cart FROM copied_carts") // CollectRows returns the error
		copies, err := pgx.CollectRows(rows, pgx.RowTo[json.RawMessage])
		if err != nil || len(copies) != len(carts) {
			return fmt.Errorf("got %d copies of %d carts: %w", len(copies), len(carts), err)
		}

		for _, text := range copies {
			var copied client.Cart
			harness.NoError(s.t, json.Unmarshal(text, &copied))
			if stored := carts[copied.ID]; copied.State != stored.State || !maps.Equal(quantitiesOf(copied), quantitiesOf(stored)) {
				return fmt.Errorf("got the copy %s, want %+v", text, stored)
			}
		}
		return nil
	})

	var got, want int
	for _, lines := range s.want {
		want += lines["PEN"]
	}
	harness.NoError(s.t, s.copies.QueryRow(s.t.Context(), "SELECT sum(quantity) FROM active_lines WHERE sku = 'PEN'").Scan(&got))
	if got != want {
		s.t.Errorf("the warehouse counts %d pens, want %d", got, want)
	}
}

// eraseAndRestart checks that the warehouse follows an erasure in the other region, and deletes a copy that a new pass lacks.
func (s *existingShop) eraseAndRestart() {
	p, key := s.staff(3)
	harness.Expect(s.t, http.StatusNoContent, p, "DELETE", harness.CustomerPath("Zoë"), "", key...)
	delete(s.want, "cart:u:Zoë")
	s.awaitWarehouse()

	_, err := s.copies.Exec(s.t.Context(), `INSERT INTO copied_carts VALUES ('lost', 'infinity', false, '{}'), ('expired', now(), false, '{}')`)
	harness.NoError(s.t, err)
	_, err = harness.ConnectTo(s.t, s.eu).Exec(s.t.Context(), "VACUUM FULL fragments") // to the feed, this looks like a restore
	harness.NoError(s.t, err)
	s.awaitWarehouse()
}

// wantCartsBack requires that Redis has the current lines of every cart, and that the old code may change them.
func (s *existingShop) wantCartsBack() {
	all := s.hashes("*cart:*")
	for key, want := range s.want {
		got := make(harness.Quantities)
		for sku, text := range all[key] {
			got[sku], _ = strconv.Atoi(text) // a wrong quantity differs below
		}
		if !maps.Equal(got, want) {
			s.t.Errorf("%s is back with %v, want %v", key, got, want)
		}
		delete(all, key)
	}
	if len(all) > 0 {
		s.t.Errorf("Redis also has %v", all)
	}
}
