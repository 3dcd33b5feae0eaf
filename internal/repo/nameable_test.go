//go:build unix

package repo_test

import (
	"fmt"
	"go/constant"
	"go/token"
	"go/types"
	"maps"
	"slices"
	"strings"
	"testing"

	"golang.org/x/tools/go/packages"

	"felix/internal/testkit/racetest"
)

// TestAPINameable checks that a program in another module can write down every type that the public packages show it, and
// every constant of such a type.
func TestAPINameable(t *testing.T) {
	racetest.Heavy(t)
	t.Parallel()
	var patterns []string
	for _, p := range listPackages(t, "linux") {
		if p.Name != "main" {
			patterns = append(patterns, p.ImportPath)
		}
	}
	// With the internal packages loaded too, their scopes hold all constants, and not only those that others mention.
	list, err := packages.Load(&packages.Config{Context: t.Context(), Mode: packages.NeedName | packages.NeedTypes}, patterns...)
	if err != nil {
		t.Fatal(err)
	}
	public := api{}
	for _, p := range list {
		if len(p.Errors) > 0 {
			t.Fatal(p.Errors)
		}
		if !isInternal(p.PkgPath) {
			public[p.PkgPath] = p.Types
		}
	}
	for _, p := range publicPackages {
		if public[module+"/"+p] == nil {
			t.Errorf("the public package %s was not loaded", p)
		}
	}
	for _, problem := range public.unnameable() {
		t.Errorf("%s: give it an alias in a public package", problem)
	}
}

// exported returns the exported objects of all packages, in the order of their names.
func (a api) exported() (objects []types.Object) {
	for _, pkg := range slices.Sorted(maps.Keys(a)) {
		objects = append(objects, exportedBy(a[pkg])...)
	}
	return objects
}

func exportedBy(p *types.Package) (objects []types.Object) {
	for _, name := range p.Scope().Names() {
		if o := p.Scope().Lookup(name); o.Exported() {
			objects = append(objects, o)
		}
	}
	return objects
}

func isInternal(path string) bool { return strings.Contains("/"+path+"/", "/internal/") }

// unnameable follows the exported names through fields, methods, parameters and results. It returns the types on the way
// that have no public name, and the constants of those types that have none.
func (a api) unnameable() (problems []string) {
	exported := a.exported()
	aliased := map[*types.Named]bool{}
	for _, o := range exported {
		if t, ok := types.Unalias(o.Type()).(*types.Named); ok && isTypeName(o) {
			aliased[t] = true
		}
	}
	seen := map[*types.Named]bool{}
	var visit func(path string, n apiNode)
	visit = func(path string, n apiNode) {
		for _, name := range slices.Sorted(maps.Keys(n.has)) {
			visit(path+"."+name, n.has[name])
		}
		for _, t := range n.ours {
			if !isHidden(t) || seen[t] {
				continue
			}
			seen[t] = true
			name := types.TypeString(t, (*types.Package).Name)
			if !aliased[t] {
				problems = append(problems, fmt.Sprintf("%s has the type %s", path, name))
			}
			for _, c := range missingConstants(t, exported) {
				problems = append(problems, fmt.Sprintf("%s has the value %s", name, c))
			}
			visit(name, define(t))
		}
	}
	for _, o := range exported {
		path := o.Pkg().Name() + "." + o.Name()
		visit(path, mention("", o.Type())) // leads to the target of an alias
		visit(path, declare(o))
	}
	return problems
}

func isTypeName(o types.Object) bool {
	_, ok := o.(*types.TypeName)
	return ok
}

// missingConstants returns the exported constants of type t whose values no constant in public has.
func missingConstants(t *types.Named, public []types.Object) (names []string) {
	for _, o := range exportedBy(t.Obj().Pkg()) {
		c, ok := o.(*types.Const)
		if ok && types.Identical(c.Type(), t) && !slices.ContainsFunc(public, func(o types.Object) bool {
			p, ok := o.(*types.Const)
			return ok && types.Identical(p.Type(), t) && constant.Compare(p.Val(), token.EQL, c.Val())
		}) {
			names = append(names, c.Name())
		}
	}
	return names
}

// TestAPINameableSees checks that a type is found wherever it hides.
func TestAPINameableSees(t *testing.T) {
	const hidden = "\ntype h int\n"
	for source, want := range map[string]string{
		"type T struct{ f h }; func (T) m(h) {}; func f() h":    "",
		"type H = h; func F(h)":                                 "",
		"func F(func(map[string][]*h))":                         "p.F has the type p.h",
		"var V chan h":                                          "p.V has the type p.h",
		"const C h = 1":                                         "p.C has the type p.h",
		"type T []h":                                            "p.T has the type p.h",
		"type T struct{}; func (*T) M() (int, h)":               "p.T.M has the type p.h",
		"type I interface{ M(...h) }":                           "p.I.M has the type p.h",
		"type T struct{ e }; type e struct{ F h }":              "p.T.F has the type p.h",
		"type T struct{ *e }; type e struct{ F h }":             "p.T.F has the type p.h",
		"type T struct{ F struct{ G h } }":                      "p.T.F has the type p.h",
		"func F(interface{ M() h })":                            "p.F has the type p.h",
		"type G[P any] struct{}; var V G[h]":                    "p.V has the type p.h",
		"type A = a; type a struct{ B *b }; type b struct{ A }": "p.a.B has the type p.b",
	} {
		if got := strings.Join(checkAPI(t, source+hidden).unnameable(), "; "); got != want {
			t.Errorf("%s: got %q, want %q", source, got, want)
		}
	}

	inner := checkAPI(t, "type T int; const A, B T = 1, 2; const Other = 3")["p"].Scope()
	got := missingConstants(inner.Lookup("T").Type().(*types.Named), []types.Object{inner.Lookup("A")})
	if !slices.Equal(got, []string{"B"}) {
		t.Errorf("missingConstants = %q, want B", got)
	}
}
