package harness

import (
	"encoding/json"
	"fmt"
	"net/http"

	"cartd/internal/testutil/feedtest"
)

// Getter returns the function with which package feedtest reads from the node.
func (p *Process) Getter(headers ...string) feedtest.Get {
	return func(path string, result any) error {
		a, err := p.Call(http.MethodGet, path, "", headers...)
		if err != nil {
			return err
		}
		if a.Status != http.StatusOK {
			return fmt.Errorf("GET %s: %d %s", path, a.Status, a.Body)
		}
		return json.Unmarshal(a.Body, result)
	}
}
