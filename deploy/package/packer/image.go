package main

import (
	"archive/tar"
	"bytes"
	"encoding/pem"
	"io"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"strings"
	"time"

	v1 "github.com/google/go-containerregistry/pkg/v1"
	"github.com/google/go-containerregistry/pkg/v1/empty"
	"github.com/google/go-containerregistry/pkg/v1/layout"
	"github.com/google/go-containerregistry/pkg/v1/mutate"
	"github.com/google/go-containerregistry/pkg/v1/tarball"
	"github.com/google/go-containerregistry/pkg/v1/types"
	"golang.org/x/crypto/x509roots/fallback/bundle"
)

type release struct {
	version, revision string
	date              time.Time
}

// writeImage writes a multi-platform OCI image layout to dir, tagged with the version. Each stage is a directory that
// is named after an architecture and contains the files of that architecture's archive.
func (r release) writeImage(dir string, stages []string) error {
	var platforms v1.ImageIndex = empty.Index
	for _, stage := range stages {
		platform := &v1.Platform{OS: "linux", Architecture: filepath.Base(stage)}
		image, err := r.image(os.DirFS(stage), platform)
		if err != nil {
			return err
		}
		platforms = mutate.AppendManifests(platforms, mutate.IndexAddendum{Add: image, Descriptor: v1.Descriptor{Platform: platform}})
	}
	tag := v1.Descriptor{Annotations: map[string]string{"org.opencontainers.image.ref.name": r.version}}
	_, err := layout.Write(dir, mutate.AppendManifests(empty.Index, mutate.IndexAddendum{Add: platforms, Descriptor: tag}))
	return err
}

func (r release) image(stage fs.FS, platform *v1.Platform) (v1.Image, error) {
	var files bytes.Buffer
	if err := r.writeRoot(tar.NewWriter(&files), stage); err != nil {
		return nil, err
	}
	open := func() (io.ReadCloser, error) { return io.NopCloser(bytes.NewReader(files.Bytes())), nil }
	layer, err := tarball.LayerFromOpener(open, tarball.WithMediaType(types.OCILayer), tarball.WithCompressedCaching)
	if err != nil {
		return nil, err
	}
	created := v1.Time{Time: r.date}
	scratch := mutate.ConfigMediaType(mutate.MediaType(empty.Image, types.OCIManifestSchema1), types.OCIConfigJSON)
	image, err := mutate.ConfigFile(scratch, &v1.ConfigFile{
		OS: platform.OS, Architecture: platform.Architecture, Created: created, RootFS: v1.RootFS{Type: "layers"},
		Config: v1.Config{
			Entrypoint: []string{"/usr/bin/cartd"},
			Cmd:        []string{"serve"},
			User:       "65532:65532",
			WorkingDir: "/data",
			// The admin listener has no authentication, so it keeps its default loopback address.
			// internal/cli knows this value of CARTD_DATA_DIR, to tell it from a directory that an operator chose.
			Env:          []string{"PATH=/usr/bin", "CARTD_DATA_DIR=/data", "CARTD_LISTEN=:8080"},
			ExposedPorts: map[string]struct{}{"8080/tcp": {}},
			Volumes:      map[string]struct{}{"/data": {}},
			Labels: map[string]string{
				"org.opencontainers.image.title":    "cartd",
				"org.opencontainers.image.version":  r.version,
				"org.opencontainers.image.revision": r.revision,
				"org.opencontainers.image.licenses": "Apache-2.0",
			},
		},
	})
	if err != nil {
		return nil, err
	}
	return mutate.Append(image, mutate.Addendum{Layer: layer, History: v1.History{Created: created, CreatedBy: "make dist"}})
}

// folders lists the directories to create in the image.
var folders = []tar.Header{
	{Name: "data/", Mode: 0o700, Uid: 65532, Gid: 65532},
	{Name: "etc/", Mode: 0o755},
	{Name: "etc/ssl/", Mode: 0o755},
	{Name: "etc/ssl/certs/", Mode: 0o755},
	{Name: "tmp/", Mode: 0o1777}, // for cartd restore
	{Name: "usr/", Mode: 0o755},
	{Name: "usr/bin/", Mode: 0o755},
	{Name: "usr/share/", Mode: 0o755},
	{Name: "usr/share/cartd/", Mode: 0o755},
}

// folderOf maps the top-level entries of a stage to their directories in the image. Other entries are omitted.
var folderOf = map[string]string{"cartd": "usr/bin", "LICENSE": "usr/share/cartd", "licences": "usr/share/cartd"}

// writeRoot writes the image's root file system to w, and closes w.
func (r release) writeRoot(w *tar.Writer, stage fs.FS) error {
	for _, h := range folders {
		h.Typeflag, h.ModTime = tar.TypeDir, r.date
		if err := w.WriteHeader(&h); err != nil {
			return err
		}
	}
	certificates := roots()
	if err := w.WriteHeader(&tar.Header{Name: rootsFile, Mode: 0o644, Size: int64(len(certificates)), ModTime: r.date}); err != nil {
		return err
	}
	if _, err := w.Write(certificates); err != nil {
		return err
	}
	err := fs.WalkDir(stage, ".", func(name string, entry fs.DirEntry, err error) error {
		top, _, _ := strings.Cut(name, "/")
		if err != nil || folderOf[top] == "" {
			return err
		}
		h := &tar.Header{Name: path.Join(folderOf[top], name), Mode: 0o755, ModTime: r.date}
		if entry.IsDir() {
			h.Typeflag = tar.TypeDir
			return w.WriteHeader(h)
		}
		content, err := fs.ReadFile(stage, name)
		if err != nil {
			return err
		}
		h.Size = int64(len(content))
		if name != "cartd" {
			h.Mode = 0o644
		}
		if err := w.WriteHeader(h); err != nil {
			return err
		}
		_, err = w.Write(content)
		return err
	})
	if err != nil {
		return err
	}
	return w.Close()
}

// rootsFile is the first place where Go looks for CA certificates.
const rootsFile = "etc/ssl/certs/ca-certificates.crt"

// roots returns Mozilla's CA certificates in PEM. They come from a pinned module instead of the build machine, so that
// the image is reproducible. Authorities that are only partly trusted are omitted, because PEM cannot express that.
func roots() []byte {
	text := []byte("# CA certificates from Mozilla's NSS, under the Mozilla Public License 2.0: https://mozilla.org/MPL/2.0/\n")
	for root := range bundle.Roots() {
		if root.Constraint == nil {
			text = append(text, pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: root.Certificate})...)
		}
	}
	return text
}
