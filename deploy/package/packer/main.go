// Command packer performs the steps of ../dist that need a Go library. This one program compiles in a fraction of the
// time that the libraries' own commands would take.
package main

import (
	"errors"
	"fmt"
	"os"
)

const usage = `usage:
  packer man VERSION FOLDER < OUTLINE
  packer package NFPM.yaml FILE.deb|FILE.rpm
  packer image VERSION COMMIT DATE FOLDER STAGE...
  packer components VERSION PROGRAM`

func main() {
	if err := run(os.Args[1:]); err != nil {
		fmt.Fprintln(os.Stderr, "packer:", err)
		os.Exit(1)
	}
}

func run(args []string) error {
	switch {
	case len(args) == 3 && args[0] == "man":
		return writeManPages(os.Stdin, args[1], args[2])
	case len(args) == 3 && args[0] == "package":
		return writePackage(args[1], args[2])
	case len(args) > 5 && args[0] == "image":
		r := release{version: args[1], revision: args[2]}
		if err := r.date.UnmarshalText([]byte(args[3])); err != nil {
			return err
		}
		return r.writeImage(args[4], args[5:])
	case len(args) == 3 && args[0] == "components":
		return writeComponents(os.Stdout, args[1], args[2])
	}
	return errors.New(usage)
}
