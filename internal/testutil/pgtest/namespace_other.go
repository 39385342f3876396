//go:build !linux

package pgtest

import (
	"errors"
	"os/exec"
)

// inNamespace makes cmd fail unless namespace is empty, because only Linux has network namespaces.
func inNamespace(namespace string, cmd *exec.Cmd) *exec.Cmd {
	if namespace != "" {
		cmd.Err = errors.New("network namespaces require Linux")
	}
	return cmd
}
