package released

import (
	"go/types"
	"maps"
	"slices"
	"strings"
)

// exportedNames returns the sorted names that another module can use through packages, which must be all importable
// packages of module. A name has the form "cart/store.Query" or "cart/store.Query.Limit".
//
// An alias or an embedding type has the members of its target. The members of a type that other modules cannot name
// are listed under each name that exposes the type. The result therefore stays the same when a type moves to an
// internal package and leaves an alias.
func exportedNames(module string, packages []*types.Package) []string {
	l := nameLister{module: module, nameable: make(map[*types.TypeName]bool), names: make(map[string]bool)}
	objects := make(map[string]types.Object)
	for _, p := range packages {
		for _, name := range p.Scope().Names() {
			o := p.Scope().Lookup(name)
			if !o.Exported() {
				continue
			}
			objects[strings.TrimPrefix(p.Path(), module+"/")+"."+name] = o
			_, isType := o.(*types.TypeName)
			named, isNamed := types.Unalias(o.Type()).(*types.Named)
			if isType && isNamed {
				l.nameable[named.Obj()] = true
			}
		}
	}
	for name, o := range objects {
		l.names[name] = true
		if _, isType := o.(*types.TypeName); isType {
			l.addMembers(name, o.Type())
		} else {
			l.addHidden(name, o.Type())
		}
	}
	return slices.Sorted(maps.Keys(l.names))
}

type nameLister struct {
	module   string
	nameable map[*types.TypeName]bool // types that an importable package exports, directly or by an alias
	visiting []*types.TypeName        // the hidden types on the current path, to end cycles
	names    map[string]bool
}

func (l *nameLister) inModule(o types.Object) bool {
	return o.Pkg() != nil && strings.HasPrefix(o.Pkg().Path(), l.module+"/")
}

// addMembers adds the exported methods and fields of t under the name owner, including promoted ones.
func (l *nameLister) addMembers(owner string, t types.Type) {
	members := exportedFields(t)
	receiver := t
	if !types.IsInterface(t) {
		receiver = types.NewPointer(t)
	}
	for m := range types.NewMethodSet(receiver).Methods() {
		if m.Obj().Exported() {
			members = append(members, m.Obj())
		}
	}
	for _, m := range members {
		// An embedded type of another module is listed as a field. Its own members change with that module's version.
		if !l.inModule(m) && !types.IsInterface(t) {
			continue
		}
		name := owner + "." + m.Name()
		l.names[name] = true
		l.addHidden(name, m.Type())
	}
	l.addHiddenParts(owner, t.Underlying())
}

// addHidden adds the members of each type within t that other modules can use but not name.
func (l *nameLister) addHidden(owner string, t types.Type) {
	switch t := types.Unalias(t).(type) {
	case *types.Named:
		for argument := range t.TypeArgs().Types() {
			l.addHidden(owner, argument)
		}
		o := t.Obj()
		if l.inModule(o) && !l.nameable[o] && !slices.Contains(l.visiting, o) {
			l.visiting = append(l.visiting, o)
			l.addMembers(owner, t)
			l.visiting = l.visiting[:len(l.visiting)-1]
		}
	case *types.Struct, *types.Interface:
		l.addMembers(owner, t)
	default:
		l.addHiddenParts(owner, t)
	}
}

// addHiddenParts calls addHidden for the keys, elements, parameters and results of t.
func (l *nameLister) addHiddenParts(owner string, t types.Type) {
	switch t := t.(type) {
	case *types.Map:
		l.addHidden(owner, t.Key())
		l.addHidden(owner, t.Elem())
	case interface{ Elem() types.Type }: // a pointer, slice, array or channel
		l.addHidden(owner, t.Elem())
	case *types.Signature:
		for _, variables := range []*types.Tuple{t.Params(), t.Results()} {
			for v := range variables.Variables() {
				l.addHidden(owner, v.Type())
			}
		}
	}
}

// exportedFields returns the exported fields that a selector on t reaches.
func exportedFields(t types.Type) (fields []types.Object) {
	seen := make(map[*types.Struct]bool)
	var visit func(from types.Type)
	visit = func(from types.Type) {
		if p, ok := from.Underlying().(*types.Pointer); ok {
			from = p.Elem()
		}
		s, ok := from.Underlying().(*types.Struct)
		if !ok || seen[s] {
			return
		}
		seen[s] = true
		for f := range s.Fields() {
			selected, _, _ := types.LookupFieldOrMethod(t, true, f.Pkg(), f.Name())
			if f.Exported() && selected == f {
				fields = append(fields, f)
			}
			if f.Embedded() {
				visit(f.Type())
			}
		}
	}
	visit(t)
	return fields
}
