package web

import (
	"bytes"
	"compress/gzip"
	"crypto/sha256"
	"embed"
	"encoding/hex"
	"html/template"
	"io/fs"
	"path"
	"regexp"
	"slices"
	"strings"
	"sync"
)

//go:embed static docs
var files embed.FS

// contentTypes has the kinds of files that are served. The others are for who reads the sources.
var contentTypes = map[string]string{
	".css": "text/css; charset=utf-8",
	".js":  "text/javascript; charset=utf-8",
	".txt": "text/plain; charset=utf-8",
}

// content is a file as it is sent.
type content struct {
	contentType   string
	plain, zipped []byte
}

// site is a folder that is embedded. All its assets have one hash, which is in their paths: so they may be cached for
// ever, and import each other by relative paths.
type site struct {
	assets map[string]*content // by path: /ui/<hash>/app.js
	base   string              // /ui/<hash>
	index  *template.Template
}

// The sites are made when a path of them is first asked for.
var (
	embedded = sync.OnceValue(func() *site { return load("static", "/ui/") })
	docs     = sync.OnceValue(func() *site { return load("docs", "/docs/") })
)

// load makes the site of a folder, whose assets are below a path.
func load(folder, below string) *site {
	served := make(map[string]*content)
	hash := sha256.New()
	err := fs.WalkDir(files, folder, func(name string, _ fs.DirEntry, err error) error {
		contentType := contentTypes[path.Ext(name)]
		if err != nil || contentType == "" {
			return err
		}
		text, err := files.ReadFile(name)
		served[strings.TrimPrefix(name, folder)] = newContent(contentType, text)
		hash.Write([]byte(name))
		hash.Write([]byte{0})
		hash.Write(text)
		hash.Write([]byte{0})
		return err
	})
	if err != nil {
		panic(err) // embedded files can be read
	}
	s := &site{
		assets: make(map[string]*content, len(served)),
		base:   below + hex.EncodeToString(hash.Sum(nil)[:8]),
		index:  template.Must(template.ParseFS(files, folder+"/index.html")),
	}
	for name, c := range served {
		s.assets[s.base+name] = c
	}
	return s
}

// staticImport finds what a module needs before it runs. Comments that import types begin with an @.
var staticImport = regexp.MustCompile(`(?m)(?:^|;)(?:import|export)(?:[\s\w$,{}*]*\bfrom)?\s*["'](\.[^"']+)["']`)

// modules returns the path of a script, and those of all that it needs: the page names them, so that a browser need not find one
// import after another.
func (s *site) modules(script string) []string {
	all := []string{s.base + script}
	for i := 0; i < len(all); i++ {
		for _, match := range staticImport.FindAllSubmatch(s.assets[all[i]].plain, -1) {
			if name := path.Join(path.Dir(all[i]), string(match[1])); !slices.Contains(all, name) {
				all = append(all, name)
			}
		}
	}
	return all
}

func newContent(contentType string, text []byte) *content {
	var zipped bytes.Buffer
	w, _ := gzip.NewWriterLevel(&zipped, gzip.BestCompression)
	_, _ = w.Write(text) // to memory, where neither fails
	_ = w.Close()
	return &content{contentType: contentType, plain: text, zipped: zipped.Bytes()}
}
