package setup

import (
	"cmp"
	_ "embed"
	"fmt"
	"net"
	"path/filepath"
	"strings"
)

// Names of the proxies' files within the directory.
const (
	caddyFile   = "Caddyfile"
	nginxFile   = "nginx.conf"
	haproxyFile = "haproxy.cfg"
)

const (
	apiPort = "8080" // the default port of --listen
	// hsts is the value of Strict-Transport-Security. It omits includeSubDomains, which would affect the shop's other sites.
	hsts = "max-age=31536000"
)

// proxyFiles returns the configurations of the proxies that suit the plan. There are none without a shop, or for a trial.
func (p Plan) proxyFiles() []file {
	switch {
	case p.Shop == nil, p.Shop.isTrial():
		return nil
	case len(p.Nodes) > 0:
		return []file{{haproxyFile, p.haproxyConfig(), "HTTPS and load balancing with HAProxy"}}
	}
	return []file{
		{caddyFile, p.Shop.caddyConfig(), "HTTPS with Caddy"},
		{nginxFile, p.Shop.nginxConfig(), "HTTPS with nginx, instead of Caddy"},
	}
}

func (s *Shop) httpsPort() string { return cmp.Or(s.URL.Port(), "443") }

// caddyConfig returns a site block without global options, so that it can be appended to an existing Caddyfile. It starts
// with an empty line, in case that file does not end in a newline.
func (s *Shop) caddyConfig() string {
	return fmt.Sprintf(`
# cartd. Caddy gets the certificate, sets X-Forwarded-For and passes on events at once. Do not add "encode".
%s {
	header Strict-Transport-Security "%s"
	reverse_proxy 127.0.0.1:%s {
		transport http {
			# Close idle connections before the node does.
			keepalive 60s
			# Without this, Caddy 2.6 keeps two idle connections, and opens a new one for most requests.
			keepalive_idle_conns_per_host 256
			# Without this, Caddy asks for gzip and unpacks it again for clients that do not accept it.
			compression off
		}
	}
}
`, s.URL, hsts, apiPort)
}

// nginxConfig returns a file for nginx's conf.d directory.
func (s *Shop) nginxConfig() string {
	return fmt.Sprintf(`# cartd. Each open event stream takes two of the worker_connections in /etc/nginx/nginx.conf.
# Raise those and worker_rlimit_nofile, as docs/one-server.md shows.
upstream cartd {
	server 127.0.0.1:%[4]s;
	keepalive 32;
	keepalive_timeout 60s; # close idle connections before the node does
}

server {
	# Without HTTP/2, six tabs with event streams use up a browser's connections.
	listen %[2]s ssl http2;
	listen [::]:%[2]s ssl http2;
	server_name %[1]s;

	ssl_certificate /etc/letsencrypt/live/%[1]s/fullchain.pem;
	ssl_certificate_key /etc/letsencrypt/live/%[1]s/privkey.pem;
	ssl_protocols TLSv1.2 TLSv1.3;
	add_header Strict-Transport-Security "%[3]s" always;

	large_client_header_buffers 4 32k; # Cart-Context can have 24 KiB
	client_max_body_size 8m; # the most that the node reads
	gzip off; # compression delays events, and can leak tokens
	access_log off; # URLs contain stream tickets and customers' ids

	location / {
		# The node turns buffering off for event streams, with X-Accel-Buffering.
		proxy_pass http://cartd;
		proxy_buffer_size 8k; # for a long Cart-Context beside the CORS headers
		proxy_http_version 1.1;
		proxy_set_header Connection "";
		proxy_set_header Host $http_host;
		proxy_set_header X-Forwarded-For $proxy_add_x_forwarded_for;
	}
}
`, s.URL.Hostname(), s.httpsPort(), hsts, apiPort)
}

// exampleHAProxy is a copy of deploy/haproxy.cfg, because a package can embed only the files in its own directory.
//
//go:generate cp ../../../deploy/haproxy.cfg haproxy.cfg
//go:embed haproxy.cfg
var exampleHAProxy string

// haproxyConfig returns exampleHAProxy with the plan's addresses, and with HTTPS and the other settings of a public proxy.
func (p Plan) haproxyConfig() string {
	var b strings.Builder
	fmt.Fprintf(&b, "# HAProxy 2.6 or later in front of the region %s. docs/reference/network.md explains the rules.\n\n", p.Region)
	_, example, _ := strings.Cut(exampleHAProxy, "\n\n") // its heading asks the reader to replace the addresses
	for line := range strings.Lines(example) {
		keyword, _, _ := strings.Cut(strings.TrimSpace(line), " ")
		switch keyword {
		case "server":
		case "global":
			b.WriteString(line + "\tuser haproxy\n\tgroup haproxy\n")
		case "defaults":
			b.WriteString(line + "\ttimeout http-request 10s\n\ttimeout http-keep-alive 60s\n")
		case "bind":
			tls := "ssl crt " + p.Shop.haproxyCertificate() + " alpn h2,http/1.1"
			fmt.Fprintf(&b, "\tbind :%[1]s %[2]s\n\tbind :::%[1]s v6only %[2]s\n", p.Shop.httpsPort(), tls)
			fmt.Fprintf(&b, "\thttp-response set-header Strict-Transport-Security %s\n", hsts)
		default:
			b.WriteString(line)
		}
	}
	for i, node := range p.Nodes {
		fmt.Fprintf(&b, "\tserver node%d %s\n", i+1, net.JoinHostPort(node, apiPort))
	}
	return b.String()
}

func (s *Shop) haproxyCertificate() string { return "/etc/haproxy/" + s.URL.Hostname() + ".pem" }

// proxySteps returns the commands that install the files of proxyFiles.
func (p Plan) proxySteps() string {
	host := p.Shop.URL.Hostname()
	written := func(name string) string { return quote(filepath.Join(p.Dir, name)) }
	if len(p.Nodes) > 0 {
		return fmt.Sprintf(`
Point %s at the proxy's machine. There, save its certificate chain and private key as %s.
Then replace HAProxy's configuration, or merge the two if it serves other sites:
  sudo install --backup=numbered -m 644 %s /etc/haproxy/haproxy.cfg
  sudo systemctl reload-or-restart haproxy
`, host, p.Shop.haproxyCertificate(), written(haproxyFile))
	}
	return fmt.Sprintf(`
Point %[1]s at this machine, and serve it with Caddy:
  sudo tee -a /etc/caddy/Caddyfile < %[2]s
  sudo systemctl reload-or-restart caddy
or with nginx:
  sudo certbot certonly --nginx -d %[1]s --deploy-hook 'systemctl reload nginx'
  sudo install --backup=numbered -m 644 %[3]s /etc/nginx/conf.d/cartd.conf
  sudo sed -i -E 's/worker_connections +(512|768|1024);/worker_connections 8192;/' /etc/nginx/nginx.conf
  sudo grep -q '^ *worker_rlimit_nofile' /etc/nginx/nginx.conf || sudo sed -i '1i worker_rlimit_nofile 16384;' /etc/nginx/nginx.conf
  sudo systemctl reload-or-restart nginx
`, host, written(caddyFile), written(nginxFile))
}
