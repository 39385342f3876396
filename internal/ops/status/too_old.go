package status

// TooOldRemedy tells the operator what to do about a node whose release cannot replicate with this one.
const TooOldRemedy = "stop all nodes of releases before 0.11.0, in all regions, or upgrade them to 0.11.0 first"

// tooOld reports the live nodes of all regions that share no wire version with this one.
func (all *findings) tooOld(doc *Document) {
	if doc.Node == nil {
		return
	}

	report := func(m Member, name string) {
		if m.WireMax < doc.Node.WireMin {
			all.add(AtRisk, "release", "%s runs a release that is too old to replicate with; %s", name, TooOldRemedy)
		}
	}
	for _, m := range doc.Members {
		report(m, ShortName(m.Name))
	}
	for _, m := range doc.WANMembers {
		if m.Region != doc.Node.Region {
			report(m, ShortName(m.Name)+" in "+m.Region)
		}
	}
}
