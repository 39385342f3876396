package released

import (
	"fmt"
	"go/types"
	"maps"
	"slices"
	"strings"
)

// caller generates a program that compiles only as long as a package keeps all its exported names, with the same
// types. It does not check the values of constants, or unkeyed struct literals.
type caller struct {
	imports map[string]string // import names by path
	uses    []string
}

// writeCaller returns the source of a program that uses every exported name of p.
func writeCaller(p *types.Package) string {
	c := caller{imports: make(map[string]string)}
	for _, name := range p.Scope().Names() {
		if o := p.Scope().Lookup(name); o.Exported() {
			c.object(c.qualify(p)+"."+name, o)
		}
	}

	var imports strings.Builder
	for _, path := range slices.Sorted(maps.Keys(c.imports)) {
		fmt.Fprintf(&imports, "import %s %q\n", c.imports[path], path)
	}
	return fmt.Sprintf("package main\n%sfunc main() {}\nfunc _() {\n%s\n}\n", &imports, strings.Join(c.uses, "\n"))
}

func (c *caller) qualify(p *types.Package) string {
	name := strings.NewReplacer("cartd/", "", "/", "_", ".", "_", "-", "_").Replace(p.Path())
	c.imports[p.Path()] = name
	return name
}

func (c *caller) typeString(t types.Type) string {
	return strings.ReplaceAll(types.TypeString(t, c.qualify), "#rv", "rv") // the compiler names some results #rv1, #rv2 and so on
}

func (c *caller) use(format string, args ...any) {
	c.uses = append(c.uses, fmt.Sprintf(format, args...))
}

// assertPointsTo asserts that the expression pointer has the type *t. Comparing pointers checks type identity, whereas
// a value may also be assignable to other types.
func (c *caller) assertPointsTo(pointer string, t types.Type) {
	c.use("var _ *%s = %s", c.typeString(t), pointer)
}

func (c *caller) object(name string, o types.Object) {
	name, t := instantiate(name, o.Type())
	switch o.(type) {
	case *types.Const:
		c.assertPointsTo("new("+name+")", types.Default(t))
		if types.Default(t) == t {
			c.use("const _ = %s", name)
		} else {
			c.use("{ type own %s; const _ own = %s }", types.Default(t), name) // compiles only for an untyped constant
		}
	case *types.Var:
		c.assertPointsTo("&"+name, t)
	case *types.Func:
		c.assertPointsTo("new("+name+")", t)
	case *types.TypeName:
		c.typeName(name, t)
	}
}

// instantiate returns an instance of a generic function or type, with its name. It returns any other as it is.
func instantiate(name string, t types.Type) (string, types.Type) {
	generic, ok := t.(interface{ TypeParams() *types.TypeParamList })
	if !ok || generic.TypeParams().Len() == 0 {
		return name, t
	}
	// No declaration uses complex64, so a type parameter that was replaced by a fixed type is noticed.
	count := generic.TypeParams().Len()
	instance, _ := types.Instantiate(nil, t, slices.Repeat([]types.Type{types.Typ[types.Complex64]}, count), false) // only validation can fail
	return name + "[" + strings.Repeat("complex64,", count) + "]", instance
}

func (c *caller) typeName(name string, t types.Type) {
	if alias, ok := t.(*types.Alias); ok {
		c.assertPointsTo("new("+name+")", alias.Rhs())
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
		if len(methods) == u.NumMethods() {
			c.use("var _ %s = interface{ %s }(nil)", name, strings.Join(methods, "; "))
		}
	default:
		c.use("_ = (*%s)(new(%s))", c.typeString(u), name)
	}
}

// methods asserts that t has each of its exported methods, and returns their signatures in interface syntax.
func (c *caller) methods(t types.Type) (all []string) {
	for m := range types.NewMethodSet(t).Methods() {
		if m.Obj().Exported() {
			method := m.Obj().Name() + strings.TrimPrefix(c.typeString(m.Type()), "func")
			c.use("var _ interface{ %s } = *new(%s)", method, c.typeString(t))
			all = append(all, method)
		}
	}
	return all
}

// fields asserts the types of the exported fields that t gets from the struct from, which is t's underlying type or is
// embedded in it.
func (c *caller) fields(t types.Type, from *types.Struct) {
	for f := range from.Fields() {
		if found, _, _ := types.LookupFieldOrMethod(t, true, f.Pkg(), f.Name()); found == f && f.Exported() {
			c.assertPointsTo("&new("+c.typeString(t)+")."+f.Name(), f.Type())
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
