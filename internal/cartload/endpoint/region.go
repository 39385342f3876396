package endpoint

import (
	"errors"
	"fmt"
	"net/url"
	"slices"
	"strings"
)

// Region is the targets that serve the carts of one region.
type Region struct {
	Name    string // empty: it is the only one
	Targets []string
}

// ParseTargets reads targets, URL or REGION=URL, as base URLs without a slash at the end, by region in the order in
// which the regions are named. It refuses regions that only some of the targets have.
func ParseTargets(flag string, texts []string) ([]Region, error) {
	var regions []Region
	for _, text := range texts {
		name, base, named := strings.Cut(text, "=")
		if !named || strings.Contains(name, ":") { // it belongs to the URL
			name, base = "", text
		}
		u, err := url.Parse(base)
		if err != nil || u.Scheme != "http" && u.Scheme != "https" || u.Host == "" || u.RawQuery != "" || u.Fragment != "" || u.User != nil {
			return nil, fmt.Errorf("%s %q is not a base URL like http://127.0.0.1:8080, or one with its region like eu=http://127.0.0.1:8080", flag, text)
		}
		target := strings.TrimRight(u.String(), "/")
		i := slices.IndexFunc(regions, func(r Region) bool { return r.Name == name })
		if i < 0 {
			i = len(regions)
			regions = append(regions, Region{Name: name})
		}
		regions[i].Targets = append(regions[i].Targets, target)
	}
	if len(regions) == 0 {
		return nil, errors.New(flag + " is empty")
	}
	if len(regions) > 1 && slices.ContainsFunc(regions, func(r Region) bool { return r.Name == "" }) {
		return nil, errors.New(flag + " must name a region for all URLs or for none")
	}
	return regions, nil
}
