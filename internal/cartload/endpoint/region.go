package endpoint

import (
	"errors"
	"fmt"
	"net/url"
	"slices"
	"strings"
)

// Region lists the targets of one region.
type Region struct {
	Name    string // empty if the targets have no region names
	Targets []string
}

// ParseTargets parses targets of the form URL or REGION=URL and groups them by region, in order of first appearance. It
// removes trailing slashes. It fails if only some targets name a region. flag is used in error messages.
func ParseTargets(flag string, texts []string) ([]Region, error) {
	var regions []Region
	for _, text := range texts {
		name, base, named := strings.Cut(text, "=")
		if !named || strings.Contains(name, ":") { // the "=", if any, is part of the URL
			name, base = "", text
		}
		u, err := url.Parse(base)
		isHTTP := err == nil && (u.Scheme == "http" || u.Scheme == "https")
		isBase := isHTTP && u.Host != "" && u.RawQuery == "" && u.Fragment == "" && u.User == nil
		if !isBase {
			return nil, fmt.Errorf("%s %q is not a base URL like http://127.0.0.1:8080, or one with its region like eu=http://127.0.0.1:8080",
				flag, text)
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
