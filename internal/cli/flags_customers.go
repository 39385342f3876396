package cli

import (
	"cmp"
	"encoding/csv"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/pflag"

	"cartd/cart/rules"
	"cartd/internal/base/loopback"
	"cartd/internal/jwtauth"
	"cartd/internal/keyfile"
	"cartd/internal/node"
	"cartd/internal/node/reload"
	"cartd/internal/ops/status"
)

const customerKeyFlag = "customer-key-file"

var errNoCustomerKey = errors.New("customers need --" + customerKeyFlag + ", except on a standalone node: " +
	"give all nodes the key that the shop has used so far; only for a new shop, generate one with \"cartd keygen\"")

// customersConfig holds the flags for the customer key and for verifying customers' JWTs.
type customersConfig struct {
	node.Customers
	key    secretConfig
	tokens tokensConfig
}

func (c *customersConfig) flags(f *pflag.FlagSet) {
	c.key.flags(f, customerKeyFlag, "file with the key that derives customers' cart ids, from cartd keygen; "+
		"must be the same on all nodes and never change (default: a standalone node creates one in its store)")
	c.tokens.flags(f)
}

// check validates the flags and reads the key files.
func (c *customersConfig) check() (err error) {
	const advice = `use the key that the shop has used so far; only for a new shop, generate one with "cartd keygen"`
	c.Key, err = readSecret(&c.key, keyfile.Source.CustomerKey, advice)
	if err != nil {
		return err
	}
	c.Providers, err = c.tokens.providers()
	return err
}

const (
	jwksFlag        = status.JWKSFile
	jwtSecretFlag   = status.JWTSecretFile
	jwtProviderFlag = "jwt-provider"

	defaultAudience = "cartd"
)

// tokensConfig holds the flags that say which JWTs identify customers.
type tokensConfig struct {
	issuers lines
	main    providerConfig // the settings of issuers
	others  lines          // values of --jwt-provider

	allowHTTP *httpHosts
}

// providerConfig holds the settings of one identity provider, either from separate flags or from one --jwt-provider.
type providerConfig struct {
	issuer, jwks              string
	secret                    secretConfig
	audiences, audienceClaims []string
	idClaim, idPrefix         string
	inline                    bool // from --jwt-provider
}

// lines is a repeatable flag. Its variable holds one value per line, because a value may contain commas and spaces. An
// empty value discards the earlier ones.
type lines []string

func (l *lines) Type() string   { return "string" }
func (l *lines) String() string { return strings.Join(*l, "\n") }

func (l *lines) Set(text string) error {
	if text == "" {
		*l = nil
	}
	for line := range strings.Lines(text) {
		line = strings.TrimRight(line, "\r\n")
		if line != "" {
			*l = append(slices.DeleteFunc(*l, func(earlier string) bool { return earlier == line }), line)
		}
	}
	return nil
}

func (c *tokensConfig) flags(f *pflag.FlagSet) {
	c.signingFlags(f)
	c.allowHTTP = allowHTTPFlag(f)
	f.StringVar(&c.main.jwks, jwksFlag, "", "file or URL of the JWK Set that verifies customers' tokens; a file is reloaded on change, "+
		"a URL hourly (default: found from --jwt-issuer by OpenID Connect discovery)")
	f.StringSliceVar(&c.main.audienceClaims, "jwt-audience-claim", nil,
		"claims that may name the audience, such as client_id or azp (default aud)")
	f.StringVar(&c.main.idClaim, "jwt-id-claim", "", "claim with the customer id, such as uid or oid (default sub)")
	f.Var(&c.others, jwtProviderFlag, "further identity provider, as issuer=URL,audience=NAME,…; may be repeated; see docs/login.md")
}

// signingFlags declares the JWT flags that serve shares with cartd token.
func (c *tokensConfig) signingFlags(f *pflag.FlagSet) {
	c.main.secret.flags(f, jwtSecretFlag, "file with the shared secret of customers' HS256 tokens, 32 bytes or more")
	f.Var(&c.issuers, "jwt-issuer", "issuer (iss) of customers' tokens, usually the identity provider's URL")
	f.Var((*lines)(&c.main.audiences), "jwt-audience", "audience of customers' tokens; may be repeated (default "+defaultAudience+")")
}

// providers validates the flags and reads the key files. Keys at a URL are fetched later.
func (c *tokensConfig) providers() ([]node.TokenProvider, error) {
	configs, err := c.mainProviders()
	if err != nil {
		return nil, err
	}
	for _, text := range c.others {
		p, err := parseProvider(text)
		if err != nil {
			return nil, fmt.Errorf("--%s: %w", jwtProviderFlag, err)
		}
		configs = append(configs, p)
	}
	var all []node.TokenProvider
	for _, config := range configs {
		if slices.ContainsFunc(all, func(p node.TokenProvider) bool { return p.Issuer == config.issuer }) {
			return nil, fmt.Errorf("the issuer %q is configured twice; list all of its audiences in one place", config.issuer)
		}
		p, err := config.load(c.allowHTTP.Hosts)
		if err != nil {
			return nil, err
		}
		all = append(all, p)
	}
	return all, nil
}

// mainProviders returns a provider for each --jwt-issuer.
//
// Stored customer ids have no prefix if they come from the last of a repeated --jwt-issuer, so only the others get one.
// Appending an issuer would thus hand it the existing customers. The repetition is therefore accepted only with
// configured keys.
func (c *tokensConfig) mainProviders() (all []providerConfig, err error) {
	m := c.main
	hasKeys := m.jwks != "" || m.secret.given()
	switch {
	case len(c.issuers) == 0 && hasKeys:
		return nil, fmt.Errorf("%s needs --jwt-issuer, so that tokens of other issuers cannot open carts", m.keysName())
	case len(c.issuers) == 0 && len(m.audiences)+len(m.audienceClaims)+len(m.idClaim) > 0:
		return nil, fmt.Errorf("--jwt-audience, --jwt-audience-claim and --jwt-id-claim need --jwt-issuer; a --%s has its own settings",
			jwtProviderFlag)
	case len(c.issuers) > 1 && !hasKeys:
		return nil, fmt.Errorf("--jwt-issuer is repeated; "+
			"keep the issuer of your existing customers there, and add the other with --%s issuer=URL", jwtProviderFlag)
	}
	for i, issuer := range slices.Backward(c.issuers) {
		m.issuer = issuer
		if i < len(c.issuers)-1 {
			m.idPrefix = defaultIDPrefix(issuer)
		}
		all = append(all, m)
	}
	return all, nil
}

// defaultIDPrefix separates an issuer's customers from all others. An issuer URL has no fragment, so no prefix starts with
// another.
func defaultIDPrefix(issuer string) string { return issuer + "#" }

// providerSettings lists the names in a value of --jwt-provider.
var providerSettings = []string{"issuer", "audience", "audience-claim", "id-claim", "id-prefix", "jwks", "secret-file", "secret"}

// parseProvider parses comma-separated NAME=VALUE pairs. As in CSV, a pair that contains a comma is put in double quotes.
func parseProvider(text string) (p providerConfig, err error) {
	r := csv.NewReader(strings.NewReader(text))
	r.TrimLeadingSpace = true
	pairs, err := r.Read()
	if err != nil {
		return p, fmt.Errorf("not a list like issuer=URL,audience=NAME: %w", err)
	}
	single := map[string]*string{
		"issuer": &p.issuer, "id-claim": &p.idClaim, "id-prefix": &p.idPrefix, "jwks": &p.jwks, "secret-file": &p.secret.file,
		"secret": &p.secret.value.text,
	}
	repeated := map[string]*[]string{"audience": &p.audiences, "audience-claim": &p.audienceClaims}
	given := make(map[string]bool)
	for i, pair := range pairs {
		name, value, ok := strings.Cut(pair, "=")
		switch {
		case !ok:
			return p, fmt.Errorf("item %d is not NAME=VALUE; to give a setting several values, repeat its name", i+1)
		case !slices.Contains(providerSettings, name) && given["secret"]: // name may be a part of the secret
			return p, fmt.Errorf("item %d is an unknown setting; if the secret has a comma, put secret=… in double quotes", i+1)
		case !slices.Contains(providerSettings, name):
			return p, fmt.Errorf("unknown setting %.40q; the settings are %s", name, strings.Join(providerSettings, ", "))
		case value == "" && name != "id-prefix":
			return p, fmt.Errorf("%s is empty", name)
		case repeated[name] != nil:
			*repeated[name] = append(*repeated[name], value)
		case given[name]:
			return p, fmt.Errorf("%s is repeated; use one --%s for each issuer", name, jwtProviderFlag)
		default:
			*single[name], given[name] = value, true
		}
	}
	if p.issuer == "" {
		return p, errors.New("issuer=URL is required")
	}
	p.secret.value.given = given["secret"]
	p.inline = true
	if !given["id-prefix"] {
		p.idPrefix = defaultIDPrefix(p.issuer)
	}
	return p, nil
}

// name returns how the operator spelled one of providerSettings, without the dashes.
func (c *providerConfig) name(setting string) string {
	if c.inline {
		return fmt.Sprintf("%s (%s of %s)", jwtProviderFlag, setting, c.issuer)
	}
	return flagOfSetting(setting)
}

func flagOfSetting(setting string) string {
	if setting == "jwks" {
		return jwksFlag
	}
	return "jwt-" + setting
}

func (c *providerConfig) keysName() string {
	if c.jwks != "" {
		return "--" + c.name("jwks")
	}
	if c.secret.value.given {
		return "--" + c.name("secret")
	}
	return "--" + c.name("secret-file")
}

func (c *providerConfig) load(allowHTTP loopback.Hosts) (p node.TokenProvider, err error) {
	p.Provider = jwtauth.Provider{
		Issuer: c.issuer, Audiences: c.audiences, AudienceClaims: c.audienceClaims, IDClaim: c.idClaim, IDPrefix: c.idPrefix,
		AllowHTTP: allowHTTP,
	}
	if len(p.Audiences) == 0 {
		p.Audiences = []string{defaultAudience}
	}
	const uuid = "00000000-0000-0000-0000-000000000000" // the most common form of id must fit behind the prefix
	if rules.CheckCustomer(c.idPrefix+uuid) != nil {
		return p, fmt.Errorf("the id prefix of issuer %q is too long or has control characters; set a short id-prefix in --%s",
			c.issuer, jwtProviderFlag)
	}
	read := func(source reload.TokenKeySource) (*jwtauth.KeySet, error) {
		p.Files = append(p.Files, source)
		keys, err := source.Read()
		if err != nil {
			return nil, fmt.Errorf("--%s: %w", source.Flag, err)
		}
		return keys, nil
	}
	switch {
	case strings.Contains(c.jwks, "://"):
		if err := allowHTTP.CheckURL(c.jwks); err != nil {
			return p, fmt.Errorf("--%s is %w", c.name("jwks"), err)
		}
		p.KeysURL = c.jwks
	case c.jwks != "":
		p.Keys, err = read(reload.TokenKeySource{Flag: c.name("jwks"), File: c.jwks})
	case !c.secret.given():
		if err := allowHTTP.CheckURL(c.issuer); err != nil {
			return p, fmt.Errorf("--%s is %w; other issuers need --%s or --%s", c.name("issuer"), err, jwksFlag, jwtSecretFlag)
		}
	}
	var secretErr error
	switch {
	case c.secret.file != "" && c.secret.value.given:
		secretErr = fmt.Errorf("--%s and --%s contradict each other; set only one of them", c.name("secret"), c.name("secret-file"))
	case c.secret.file != "":
		p.Secret, secretErr = read(reload.TokenKeySource{Flag: c.name("secret-file"), File: c.secret.file, Secret: true})
	case c.secret.value.given:
		p.Secret, secretErr = keyfile.FromText("--"+c.name("secret"), c.secret.value.text).SecretKey()
	}
	return p, cmp.Or(err, secretErr)
}
