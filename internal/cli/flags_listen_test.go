package cli

import (
	"bytes"
	"context"
	"net"
	"strings"
	"testing"
)

func TestBind(t *testing.T) {
	key := "CARTD_CLUSTER_KEY=" + keygen(t)
	for args, want := range map[string]string{
		"--bind 10.0.0.7":  "10.0.0.7:8080 127.0.0.1:8081 10.0.0.7:7946 10.0.0.7:7947 ",
		"--bind [fd00::7]": "[fd00::7]:8080 127.0.0.1:8081 [fd00::7]:7946 [fd00::7]:7947 ",
		"--bind 0.0.0.0":   "0.0.0.0:8080 127.0.0.1:8081 0.0.0.0:7946 0.0.0.0:7947 ",
		"--bind 10.0.0.7 --listen 192.0.2.1:80 --admin-listen :9 --link-listen :9000 --region eu --wan-listen :7948": "192.0.2.1:80 :9 10.0.0.7:7946 10.0.0.7:9000 10.0.0.7:7948",
	} {
		c := mustConfig(t, args, key)
		if got := strings.Join([]string{c.Listen, c.AdminListen, c.Cluster.GossipListen, c.Cluster.LinkListen, c.Cluster.WANListen}, " "); got != want {
			t.Errorf("%s: got %q, want %q", args, got, want)
		}
	}
	for _, bad := range []string{"", "10.0.0.7:8080", "10.0.0.0/8"} {
		if _, err := ParseServeFlags([]string{"--bind", bad}, nil); err == nil || !strings.HasPrefix(err.Error(), "--bind is") {
			t.Errorf("--bind %q: got %v", bad, err)
		}
	}
}

func TestBindNameMustNotBeLoopback(t *testing.T) {
	for test, ok := range map[[2]string]bool{
		{"cart-1", "127.0.1.1"}: false, {"cart-1", "10.0.0.7"}: true, {"localhost", "127.0.0.1"}: true, {"127.0.1.1", "127.0.1.1"}: true,
	} {
		if err := checkNotLoopback(test[0], net.ParseIP(test[1])); (err == nil) != ok {
			t.Errorf("%s at %s: got %v", test[0], test[1], err)
		}
	}
}

func TestPlatformEnv(t *testing.T) {
	const platform, own = "postgres://platform/db", "postgres://own/db"
	for _, test := range []struct{ args, environ, listen, database string }{
		{"", "", "127.0.0.1:8080", ""},
		{"--platform-env", "", ":5000", platform},
		{"--platform-env=false", "CARTD_PLATFORM_ENV=true", "127.0.0.1:8080", ""},
		{"", "CARTD_PLATFORM_ENV=true CARTD_LISTEN=:8080 CARTD_DATA_DIR=/data", ":5000", platform}, // the image
		{"--platform-env", "CARTD_LISTEN=127.0.0.1:8080 CARTD_DATABASE_URL=" + own, "127.0.0.1:5000", own},
		{"--platform-env --bind 10.0.0.7", "", "10.0.0.7:5000", platform},
		{"--platform-env --listen :80", "", ":80", platform},
	} {
		c := mustConfig(t, test.args, append(strings.Fields(test.environ), "PORT=5000", "DATABASE_URL="+platform)...)
		if c.Listen != test.listen || c.DatabaseURL != test.database {
			t.Errorf("%s %s: got %q and %q, want %q and %q", test.environ, test.args, c.Listen, c.DatabaseURL, test.listen, test.database)
		}
	}
	for _, test := range []struct{ command, variable, want string }{
		{"check", "PORT=http", `PORT is "http"`},
		{"check", "DATABASE_URL=", "DATABASE_URL is empty"},
		{"check", "DATABASE_URL=mysql://shop:hunter2@db/shop", "--database-url is"},
		{"migrate", "DATABASE_URL=mysql://shop:hunter2@db/shop", "--database-url is"},
	} {
		var out bytes.Buffer
		code := Run(t.Context(), []string{test.command}, []string{"CARTD_PLATFORM_ENV=true", test.variable}, &out, &out)
		if got := out.String(); code != 2 || !strings.Contains(got, test.want) || strings.Contains(got, "hunter2") {
			t.Errorf("%s with %s: got exit code %d and %q, want 2 and %q", test.command, test.variable, code, got, test.want)
		}
	}
}

func TestPlatformNeedsAStoreThatLasts(t *testing.T) {
	t.Chdir(t.TempDir())
	const platform, image = "CARTD_PLATFORM_ENV=true", "CARTD_DATA_DIR=/data"
	wantRefusal(t, nil, []string{platform}, "attach PostgreSQL as DATABASE_URL")

	if _, err := ParseServeFlags(nil, []string{platform, image}); err == nil || !strings.Contains(err.Error(), "add --data-dir /data") {
		t.Errorf("the image without a database: got %v, want an error with the remedy", err)
	}

	mustConfig(t, "--data-dir /data", platform, image)
	mustConfig(t, "", platform, "CARTD_DATA_DIR=/var/data")
	mustConfig(t, "", image)
}

func TestPlatformWithoutDatabaseWarns(t *testing.T) {
	ctx, stop := context.WithCancel(t.Context())
	stop()
	var out logBuffer
	Run(ctx, append(serveArgs(), "--platform-env", "--data-dir", t.TempDir()), nil, &out, &out)
	if got := out.String(); !strings.Contains(got, "DATABASE_URL is not set") {
		t.Errorf("the log has no warning: %s", got)
	}
}
