package status

// SecondPrimary is a writable PostgreSQL server that --database-url or --ledger-url lists beside the one in use.
type SecondPrimary struct {
	Server string `json:"server"`
	InUse  string `json:"in_use"`
	Unused bool   `json:"unused"` // it has no record of use since its promotion
}

func (all *findings) secondPrimaries(doc *Document) {
	for _, p := range doc.SecondPrimaries {
		if p.Unused { // it may be a copy for a drill, or the live ledger of nodes whose URL has one host name
			all.add(AtRisk, "primaries", "two database servers accept writes; find out which has the latest real sales: "+
				"%s is in use here, and %s was promoted", p.InUse, p.Server)
			continue
		}
		all.add(AtRisk, "primaries", "two database servers accept writes; keep %s, and stop %s, which is an old primary", p.InUse, p.Server)
	}
}
