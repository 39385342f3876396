package status

// SecondPrimary is a writable PostgreSQL server that --database-url or --ledger-url lists beside the one in use.
type SecondPrimary struct {
	Server string `json:"server"`
	InUse  string `json:"in_use"`
	Unused bool   `json:"unused"` // no node has written to it since its promotion
}

func (all *findings) secondPrimaries(doc *Document) {
	for _, p := range doc.SecondPrimaries {
		kind := "an old primary"
		if p.Unused {
			kind = "a promoted standby that no node has used"
		}
		all.add(AtRisk, "primaries", "two database servers accept writes; keep %s, and stop %s, which is %s", p.InUse, p.Server, kind)
	}
}
