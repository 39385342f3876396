package program

import (
	"strings"

	"github.com/spf13/pflag"
)

const noVariable = "program_no_variable"

// Variable returns the environment variable of a flag, such as CARTD_DATA_DIR for --data-dir of cartd, or "" if it has none.
func Variable(program string, f *pflag.Flag) string {
	if _, none := f.Annotations[noVariable]; none || f.Name == "help" || f.Name == "version" {
		return ""
	}
	return strings.ToUpper(program + "_" + strings.ReplaceAll(f.Name, "-", "_"))
}

// NoVariable marks a flag that can only be given on the command line.
func NoVariable(f *pflag.Flag) {
	if f.Annotations == nil {
		f.Annotations = make(map[string][]string)
	}
	f.Annotations[noVariable] = nil
}
