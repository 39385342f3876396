package pgtest

import (
	"fmt"
	"os/exec"
)

// inNamespace returns a command that runs cmd in the named network namespace, or cmd itself if the name is empty.
// Entering a namespace requires root, so nsenter switches to cmd's user only afterwards.
func inNamespace(namespace string, cmd *exec.Cmd) *exec.Cmd {
	if namespace == "" {
		return cmd
	}
	args := []string{"--net=/run/netns/" + namespace}
	attr := *cmd.SysProcAttr
	if user := attr.Credential; user != nil {
		args = append(args, fmt.Sprint("--setuid=", user.Uid), fmt.Sprint("--setgid=", user.Gid))
		attr.Credential = nil
	}
	inside := exec.Command("nsenter", append(args, cmd.Args...)...)
	inside.Dir, inside.SysProcAttr = cmd.Dir, &attr
	return inside
}
