package status

import "fmt"

// IgnoredVariable is an environment variable that configures one kind of store, and has no effect because a flag on the
// command line selects the other kind.
type IgnoredVariable struct {
	Name    string `json:"name"`    // such as CARTD_DATABASE_URL
	Flag    string `json:"flag"`    // that overrides it, without dashes
	Instead string `json:"instead"` // the variable of Flag, with which both settings apply
}

func (v IgnoredVariable) String() string {
	return fmt.Sprintf("%s is ignored, because --%s is on the command line", v.Name, v.Flag)
}

// WithRemedy returns the warning for a node, which can use a database and a data directory together.
func (v IgnoredVariable) WithRemedy() string {
	return fmt.Sprintf("%s; to use both, set %s instead of that flag", v, v.Instead)
}

// ignoredVariables is OK, because an operator may override a variable on purpose.
func (all *findings) ignoredVariables(doc *Document) {
	for _, v := range doc.IgnoredVariables {
		all.add(OK, "settings", "%s", v.WithRemedy())
	}
}
