package main

import (
	"errors"
	"os"
	"path/filepath"
	"strings"

	"github.com/goreleaser/nfpm/v2"
	_ "github.com/goreleaser/nfpm/v2/deb"
	_ "github.com/goreleaser/nfpm/v2/rpm"
)

// writePackage writes a package in the format given by file's extension, dated SOURCE_DATE_EPOCH.
func writePackage(configFile, file string) error {
	format := strings.TrimPrefix(filepath.Ext(file), ".")
	packager, err := nfpm.Get(format)
	if err != nil {
		return err
	}
	config, err := nfpm.ParseFile(configFile)
	if err != nil {
		return err
	}
	info, err := config.Get(format)
	if err != nil {
		return err
	}
	f, err := os.Create(file)
	if err != nil {
		return err
	}
	return errors.Join(packager.Package(info, f), f.Close())
}
