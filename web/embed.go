package web

import (
	"bytes"
	"crypto/sha256"
	"embed"
	"encoding/hex"
	"html/template"
	"io/fs"
	"maps"
	"path"
	"regexp"
	"slices"
	"strings"
	"sync"

	"github.com/klauspost/compress/gzip" // its output is smaller than the standard library's
)

//go:embed static docs
var files embed.FS

// contentTypes maps the extensions of served files to their content types. Other embedded files, such as READMEs, are
// not served.
var contentTypes = map[string]string{
	".css":  "text/css; charset=utf-8",
	".js":   "text/javascript; charset=utf-8",
	".json": "application/json",
	".txt":  "text/plain; charset=utf-8",
}

// content is a response body, both uncompressed and gzipped.
type content struct {
	contentType   string
	tag           string // a weak ETag, because both encodings share it
	plain, zipped []byte
}

// site is an embedded directory, prepared for serving. All its assets share one content hash in their path prefix, so
// they can be cached forever and can still import each other by relative paths.
type site struct {
	assets map[string]*content // by URL path, such as /ui/<hash>/app.js
	base   string              // /ui/<hash>
	index  *template.Template
}

// demoStyles lists the parts of /demo.css, in the order of the cascade. One response compresses better than eight, and
// the page cannot paint until it has them all.
var demoStyles = []string{
	"/views/shop.css", "/shop/timeline.css", "/shop/why.css", "/views/race.css",
	"/views/map.css", "/views/write.css", "/views/load.css", "/views/tour.css",
}

// Each site is hashed and compressed on first use.
var (
	embedded = sync.OnceValue(loadStatic)
	docs     = sync.OnceValue(func() *site { return load("docs", "/docs/", nil) })
)

func loadStatic() *site {
	return load("static", "/ui/", map[string][]string{"/demo.css": demoStyles})
}

// load builds the site for an embedded directory, with its assets under the given URL prefix. Each entry of joined
// adds an asset that is the concatenation of the listed ones.
func load(folder, prefix string, joined map[string][]string) *site {
	served := make(map[string]*content)
	hash := sha256.New()
	add := func(name string, text []byte) {
		served[name] = newContent(contentTypes[path.Ext(name)], text)
		if zipped, err := files.ReadFile(folder + name + ".gz"); err == nil { // `make vendor` compresses better
			served[name].zipped = zipped
		}
		hash.Write([]byte(name))
		hash.Write([]byte{0})
		hash.Write(text)
		hash.Write([]byte{0})
	}

	err := fs.WalkDir(files, folder, func(name string, _ fs.DirEntry, err error) error {
		if err != nil || contentTypes[path.Ext(name)] == "" {
			return err
		}
		text, err := files.ReadFile(name)
		add(strings.TrimPrefix(name, folder), text)
		return err
	})
	if err != nil {
		panic(err) // reading embedded files cannot fail
	}

	for _, name := range slices.Sorted(maps.Keys(joined)) {
		var text []byte
		for _, part := range joined[name] {
			text = append(text, served[part].plain...)
		}
		add(name, text)
	}

	s := &site{
		assets: make(map[string]*content, len(served)),
		base:   prefix + hex.EncodeToString(hash.Sum(nil)[:8]),
		index:  template.Must(template.ParseFS(files, folder+"/index.html")),
	}
	for name, c := range served {
		s.assets[s.base+name] = c
	}
	return s
}

// staticImport matches the relative paths in a module's static imports and re-exports. It skips JSDoc type imports,
// which begin with @.
var staticImport = regexp.MustCompile(`(?m)(?:^|;)(?:import|export)(?:[\s\w$,{}*]*\bfrom)?\s*["'](\.[^"']+)["']`)

// modules returns the URL paths of script and of its transitive static imports. The page preloads them, so that the
// browser does not have to discover the imports one round trip at a time.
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
	_, _ = w.Write(text) // writing to memory cannot fail, nor can Close
	_ = w.Close()
	hash := sha256.Sum256(text)
	tag := `W/"` + hex.EncodeToString(hash[:8]) + `"`
	return &content{contentType: contentType, tag: tag, plain: text, zipped: zipped.Bytes()}
}
