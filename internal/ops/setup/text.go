package setup

import (
	"fmt"
	"net"
	"path"
	"path/filepath"
	"strings"
	"text/tabwriter"
)

// quote returns text in a form that both a shell and systemd read as one value.
func quote(text string) string {
	const plain = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789-_.,:/=@"
	switch {
	case strings.Trim(text, plain) == "":
		return text
	case !strings.Contains(text, "'"):
		return "'" + text + "'"
	}
	return `"` + strings.NewReplacer(`\`, `\\`, `"`, `\"`, "$", `\$`, "`", "\\`").Replace(text) + `"`
}

// installed returns the path at which a node finds one of the shared files.
func (p Plan) installed(name string) string {
	if p.InPlace {
		return quote(filepath.Join(p.Dir, sharedDir, name))
	}
	return path.Join(installedDir, name)
}

// settings returns the contents of settingsFile.
func (p Plan) settings() string {
	oneServer := p.Shop != nil && len(p.Nodes) <= 1
	var b strings.Builder
	fmt.Fprintf(&b, `# Settings for cartd serve. Each flag has a variable: --max-lines is CARTD_MAX_LINES.
# "cartd serve --help" lists them all. Restart the node after editing this file.

# Prices. To ask the shop's back end instead, replace CARTD_PRODUCTS with CARTD_CATALOG_URL.
CARTD_PRODUCTS=%s
#CARTD_PRODUCTS_CURRENCY=EUR
#CARTD_CATALOG_URL=https://shop.example/cartd/catalog

# If the products file is invalid or unreadable, the node starts with the last one that it accepted.
%sCARTD_PRODUCTS_FALLBACK=true

# Secrets. The node reloads these files when they change, except the customer key, which must never change.
CARTD_API_KEYS_FILE=%s
CARTD_WEBHOOK_SECRET_FILE=%s
CARTD_CUSTOMER_KEY_FILE=%s

`, p.installed(productsFile), commentUnless(oneServer),
		p.installed(apiKeysFile), p.installed(webhookSecretFile), p.installed(customerKeyFile))
	switch {
	case p.DatabaseURL != "":
		fmt.Fprintf(&b, "# The database of carts and sales.\nCARTD_DATABASE_URL=%s\n\n", quote(p.DatabaseURL))
	case p.InPlace:
		fmt.Fprintf(&b, "# The directory of carts and sales.\nCARTD_DATA_DIR=%s\n\n", quote(filepath.Join(p.Dir, "data")))
	default:
		b.WriteString("# Carts and sales are stored in /var/lib/cartd, unless you name a database.\n" +
			"#CARTD_DATABASE_URL=postgres://cartd:PASSWORD@db.internal/cartd?sslmode=verify-full\n\n")
	}
	switch {
	case p.Shop.isTrial() && len(p.Nodes) == 0:
		fmt.Fprintf(&b, "# The address of the API. Only this machine can reach it.\nCARTD_LISTEN=127.0.0.1:%s\n\n", p.Shop.URL.Port())
	case len(p.Nodes) == 0:
		b.WriteString("# The API listens on 127.0.0.1:8080. Set this machine's address to reach it from others.\n#CARTD_BIND=10.0.0.7\n\n")
	default:
		fmt.Fprintf(&b, `# The region. Keep its name, because nodes reject a node with another. Each node's address is in %s.
CARTD_REGION=%s
CARTD_CLUSTER_KEY_FILE=%s
CARTD_JOIN=%s

# Keeps every write in two zones. Also set each node's CARTD_ZONE.
#CARTD_DURABILITY=zones=2

`, nodeFile, p.Region, p.installed(clusterKeysFile), quote(p.addresses(gossipListener)))
	}
	if p.isRehearsal() { // its nodes listen for other regions from the start, so the ledger has no default
		fmt.Fprintf(&b, "# %s\n%s=%s\n\n", ledgerComment, ledgerSetting, quote(p.DatabaseURL))
	}
	b.WriteString(`# Do not serve the fictional shop at /.
CARTD_SHOP_PAGE=false

`)
	if p.Shop == nil {
		b.WriteString(exampleShopSettings)
	} else {
		b.WriteString(p.shopSettings())
	}
	b.WriteString(`
# Lets Prometheus reach the admin port. It has no authentication, so close it to all other machines.
#CARTD_ADMIN_LISTEN=:8081
`)
	return b.String()
}

// commentUnless returns the prefix of a setting's line, which disables the setting unless active is true.
func commentUnless(active bool) string {
	if active {
		return ""
	}
	return "#"
}

// exampleShopSettings stands in for the settings of a [Shop].
const exampleShopSettings = `# Serves the page for support staff at /back-office. It asks for a key with the support or admin scope.
#CARTD_BACK_OFFICE_PAGE=true

# The storefront's origin, and the load balancer in front of the node.
#CARTD_CORS_ORIGIN=https://shop.example
#CARTD_TRUSTED_PROXY=10.0.0.0/8

# Customer login and checkout webhooks.
#CARTD_JWT_ISSUER=https://login.shop.example/
#CARTD_JWT_AUDIENCE=carts
#CARTD_WEBHOOK_URL=https://shop.example/hooks/cartd
`

// report lists the written files and the commands that start the nodes.
func (p Plan) report(files []file, others []*otherRegion) string {
	var b strings.Builder
	table := tabwriter.NewWriter(&b, 0, 0, 2, ' ', 0)
	fmt.Fprintln(table, "Wrote these files. Keep them secret.")
	for _, f := range files {
		fmt.Fprintf(table, "  %s\t%s\n", filepath.Join(p.Dir, f.name), f.purpose)
	}
	_ = table.Flush() // a strings.Builder cannot fail
	if len(others) > 0 {
		return b.String() + p.addedRegionSteps(others)
	}

	if p.SecretsFrom == "" {
		b.WriteString("\nThese secrets are new. If the shop already runs cartd, do not install them; run cartd init with --secrets-from.\n")
	}
	shared := filepath.Join(p.Dir, sharedDir)
	fmt.Fprintf(&b, "\nNext, add your products and review %s:\n  cp products.csv %s\n\n",
		settingsFile, quote(filepath.Join(shared, productsFile)))
	b.WriteString(p.startSteps())
	switch {
	case p.Shop.isTrial():
		b.WriteString(p.backEndSteps())
	case p.Shop != nil:
		b.WriteString(p.proxySteps() + p.backEndSteps() + p.backupSteps())
	}
	return b.String()
}

// startSteps returns the commands that install the files and start the nodes.
func (p Plan) startSteps() string {
	var b strings.Builder
	shared := filepath.Join(p.Dir, sharedDir)
	switch {
	case p.isRehearsal():
		b.WriteString("Then start each node, in a terminal of its own:\n")
		for _, node := range p.Nodes {
			fmt.Fprintf(&b, "  (set -a; . %s; . %s; exec cartd serve)\n",
				quote(filepath.Join(shared, settingsFile)), quote(filepath.Join(p.Dir, nodeDir(node), nodeFile)))
		}
		fmt.Fprintf(&b, "\nCheck the region:\n  cartd status --admin %s\n", p.addresses(adminListener))
	case p.InPlace:
		fmt.Fprintf(&b, "Then start the node:\n  (set -a; . %s; exec cartd serve)\n", quote(filepath.Join(shared, settingsFile)))
	case len(p.Nodes) == 0:
		fmt.Fprintf(&b, "Then install the files and start the node. A file that is replaced is kept, with a suffix:\n  sudo systemd-sysusers\n"+
			"  sudo install --backup=numbered -g cartd -m 640 -t %s %s/*\n  sudo systemctl enable --now cartd\n", installedDir, quote(shared))
	default:
		b.WriteString("Then copy the files and start each node. A file that is replaced is kept, with the suffix ~:\n")
		for _, node := range p.Nodes {
			target := strings.TrimSuffix(net.JoinHostPort(node, ""), ":")
			fmt.Fprintf(&b, "  rsync -a --backup --chown=root:cartd --chmod=g+rX --rsync-path='systemd-sysusers && rsync' \\\n    %s/ %s/ %s\n"+
				"  ssh root@%s systemctl enable --now cartd\n",
				quote(shared), quote(filepath.Join(p.Dir, nodeDir(node))), quote("root@"+target+":"+installedDir), quote(node))
		}
		fmt.Fprintf(&b, "\nCheck the region:\n  ssh root@%s cartd status --all\n", quote(p.Nodes[0]))
	}
	return b.String()
}
