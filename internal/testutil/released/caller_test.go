package released

import (
	"fmt"
	"go/types"
	"maps"
	"slices"
	"strings"
)

// caller is a program that compiles as long as some packages export all that they did when it was written, with the same types.
// It holds them neither to the values of constants nor to struct literals without keys.
type caller struct {
	mayGrow []string          // interfaces that it does not implement
	imports map[string]string // names by path
	uses    []string
}

// writeCaller returns the source of the caller of some packages.
func writeCaller(packages []*types.Package, mayGrow ...string) string {
	c := caller{mayGrow: mayGrow, imports: make(map[string]string)}
	for _, p := range packages {
		for _, name := range p.Scope().Names() {
			if o := p.Scope().Lookup(name); o.Exported() {
				c.object(c.qualify(p)+"."+name, o)
			}
		}
	}
	var imports strings.Builder
	for _, path := range slices.Sorted(maps.Keys(c.imports)) {
		fmt.Fprintf(&imports, "import %s %q\n", c.imports[path], path)
	}
	return fmt.Sprintf("package main\n%sfunc main() {}\nfunc _() {\n%s\n}\n", &imports, strings.Join(c.uses, "\n"))
}

func (c *caller) qualify(p *types.Package) string {
	c.imports[p.Path()] = strings.NewReplacer("cartd/", "", "/", "_", ".", "_", "-", "_").Replace(p.Path())
	return c.imports[p.Path()]
}

func (c *caller) spell(t types.Type) string {
	return strings.ReplaceAll(types.TypeString(t, c.qualify), "#rv", "rv") // the compiler's names for some results
}

func (c *caller) use(format string, args ...any) {
	c.uses = append(c.uses, fmt.Sprintf(format, args...))
}

// points demands the very type of what a pointer points to: a value may be assignable to others, too.
func (c *caller) points(pointer string, t types.Type) { c.use("var _ *%s = %s", c.spell(t), pointer) }

func (c *caller) object(name string, o types.Object) {
	switch t := o.Type(); o.(type) {
	case *types.Const:
		c.points("new("+name+")", types.Default(t))
		if types.Default(t) == t {
			c.use("const _ = %s", name)
		} else {
			c.use("{ type own %s; const _ own = %s }", types.Default(t), name) // which takes only what has no type
		}
	case *types.Var:
		c.points("&"+name, t)
	case *types.Func:
		c.points("new("+name+")", t)
	case *types.TypeName:
		c.typeName(name, t)
	}
}

func (c *caller) typeName(name string, t types.Type) {
	if alias, ok := t.(*types.Alias); ok {
		c.points("new("+name+")", alias.Rhs())
		return
	}
	if types.Comparable(t) {
		c.use("var _ map[%s]bool", name)
	}
	methods := c.methods(t)
	c.methods(types.NewPointer(t))
	switch u := t.Underlying().(type) {
	case *types.Struct:
		c.use("_ = %s{}", name)
		for f := range u.Fields() {
			if f.Exported() {
				c.use("_ = %[1]s{%[2]s: new(%[1]s).%[2]s}", name, f.Name())
			}
		}
		c.fields(t, u)
	case *types.Interface:
		if len(methods) == u.NumMethods() && !slices.Contains(c.mayGrow, t.String()) {
			c.use("var _ %s = interface{ %s }(nil)", name, strings.Join(methods, "; "))
		}
	default:
		c.use("_ = (*%s)(new(%s))", c.spell(u), name)
	}
}

// methods uses the exported methods of a type, and returns them as an interface lists them.
func (c *caller) methods(t types.Type) (all []string) {
	for m := range types.NewMethodSet(t).Methods() {
		if m.Obj().Exported() {
			method := m.Obj().Name() + strings.TrimPrefix(c.spell(m.Type()), "func")
			c.use("var _ interface{ %s } = *new(%s)", method, c.spell(t))
			all = append(all, method)
		}
	}
	return all
}

// fields uses the exported fields that t has from a struct, which it is or embeds.
func (c *caller) fields(t types.Type, from *types.Struct) {
	for f := range from.Fields() {
		if found, _, _ := types.LookupFieldOrMethod(t, true, f.Pkg(), f.Name()); found == f && f.Exported() {
			c.points("&new("+c.spell(t)+")."+f.Name(), f.Type())
		}
		inner := f.Type()
		if p, ok := inner.(*types.Pointer); ok {
			inner = p.Elem()
		}
		if s, ok := inner.Underlying().(*types.Struct); ok && f.Embedded() {
			c.fields(t, s)
		}
	}
}
