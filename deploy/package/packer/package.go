package main

import (
	"errors"
	"io"
	"os"
	"path/filepath"
	"strings"

	cdx "github.com/CycloneDX/cyclonedx-go"
	"github.com/CycloneDX/cyclonedx-gomod/pkg/generate/bin"
	"github.com/goreleaser/nfpm/v2"
	_ "github.com/goreleaser/nfpm/v2/deb"
	_ "github.com/goreleaser/nfpm/v2/rpm"
	"github.com/rs/zerolog"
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

// writeComponents writes a CycloneDX software bill of materials for the modules linked into program.
func writeComponents(w io.Writer, version, program string) error {
	zerolog.SetGlobalLevel(zerolog.WarnLevel)
	generator, err := bin.NewGenerator(program, bin.WithVersionOverride(version), bin.WithIncludeStdlib(true),
		bin.WithShortPURLS(true)) // long package URLs would include the build machine's architecture
	if err != nil {
		return err
	}
	bom, err := generator.Generate()
	if err != nil {
		return err
	}
	bom.Metadata.Component.Licenses = &cdx.Licenses{{License: &cdx.License{ID: "Apache-2.0"}}}
	return cdx.NewBOMEncoder(w, cdx.BOMFileFormatJSON).SetPretty(true).Encode(bom)
}
