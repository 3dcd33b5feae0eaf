//go:build unix

package repo_test

import (
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"maps"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"golang.org/x/tools/go/packages"

	"felix/internal/testkit/racetest"
)

// A listing of an API has one line for each name that a user can reach, as "PATH: TYPE":
//
//	broker.Config: struct
//	broker.Config.Transport: _
//	broker.Config.Transport#0.ConnRecvWindow: int64
//
// Users cannot name a type of an internal package, so such a type may move or be renamed. It is written as _, and its fields
// and methods are listed under the first path that leads to it: #0 is the first of our types that a declaration mentions.

// publicPackages are the packages whose exported names are released.
var publicPackages = []string{
	"broker", "broker/service", "broker/metrics", "broker/brokertest", "client", "client/endpoint", "presets",
	"latencydemo/bench", "latencydemo/cases", "latencydemo/driver", "latencydemo/driver/drivertest", "latencydemo/systems",
}

// api holds public packages by name.
type api map[string]*types.Package

// loadAPI loads those of the public packages that the checkout in dir has.
func loadAPI(t *testing.T, dir string) api {
	t.Helper()
	var patterns []string
	for _, p := range publicPackages {
		patterns = append(patterns, "./"+p)
	}
	list, err := packages.Load(&packages.Config{Context: t.Context(), Dir: dir, Mode: packages.NeedName | packages.NeedTypes}, patterns...)
	if err != nil {
		t.Fatal(err)
	}
	a := api{}
	for _, p := range list {
		if p.Name == "" {
			continue // not in this checkout
		}
		if len(p.Errors) > 0 {
			t.Fatal(p.Errors)
		}
		a[p.Name] = p.Types
	}
	return a
}

// apiNode is what a path in a listing leads to.
type apiNode struct {
	text string             // TYPE in the listing
	ours []*types.Named     // our types that text mentions, in order
	has  map[string]apiNode // the exported fields and methods, if the node is a type
}

func isOurs(n *types.Named) bool {
	p := n.Obj().Pkg()
	return p != nil && strings.HasPrefix(p.Path(), module+"/")
}

func isHidden(n *types.Named) bool {
	return isOurs(n) && (!n.Obj().Exported() || isInternal(n.Obj().Pkg().Path()))
}

// mention returns a node whose text is prefix followed by the type.
func mention(prefix string, t types.Type) apiNode {
	var n apiNode
	n.text = prefix + n.format(t)
	return n
}

// format writes a type without the names of parameters and aliases, which may change freely.
func (n *apiNode) format(t types.Type) string {
	list := func(ts []types.Type) string {
		var texts []string
		for _, t := range ts {
			texts = append(texts, n.format(t))
		}
		return strings.Join(texts, ", ")
	}
	tuple := func(vars *types.Tuple) string {
		var ts []types.Type
		for v := range vars.Variables() {
			ts = append(ts, v.Type())
		}
		return list(ts)
	}
	switch t := types.Unalias(t).(type) {
	case *types.Named:
		name := t.Obj().Name()
		if p := t.Obj().Pkg(); p != nil {
			name = p.Name() + "." + name
		}
		if isOurs(t) {
			n.ours = append(n.ours, t)
		}
		if isHidden(t) {
			name = "_"
		}
		if t.TypeArgs().Len() > 0 {
			name += "[" + list(slices.Collect(t.TypeArgs().Types())) + "]"
		}
		return name
	case *types.Pointer:
		return "*" + n.format(t.Elem())
	case *types.Slice:
		return "[]" + n.format(t.Elem())
	case *types.Array:
		return fmt.Sprintf("[%d]%s", t.Len(), n.format(t.Elem()))
	case *types.Map:
		return "map[" + n.format(t.Key()) + "]" + n.format(t.Elem())
	case *types.Chan:
		return map[types.ChanDir]string{types.SendRecv: "chan ", types.SendOnly: "chan<- ", types.RecvOnly: "<-chan "}[t.Dir()] + n.format(t.Elem())
	case *types.Signature:
		text := "func(" + tuple(t.Params())
		if t.Variadic() {
			text += "..."
		}
		return strings.TrimSuffix(text+") ("+tuple(t.Results())+")", " ()")
	case *types.Struct:
		for f := range t.Fields() {
			if f.Exported() {
				n.format(f.Type()) // for n.ours
			}
		}
	case *types.Interface:
		for m := range t.Methods() {
			n.format(m.Type())
		}
	}
	return types.TypeString(types.Unalias(t), (*types.Package).Name)
}

// define returns the node of a type, with its members.
func define(t types.Type) apiNode {
	var n apiNode
	has := map[string]apiNode{}
	switch u := t.Underlying().(type) {
	case *types.Struct:
		n.text = "struct"
		addFields(has, u)
	case *types.Interface: // a new method would break the user's implementations
		var names []string
		for m := range u.Methods() {
			names = append(names, m.Name())
		}
		n.text = "interface{" + strings.Join(names, "; ") + "}"
	default:
		n = mention("type ", u)
	}
	addMethods := func(of types.Type, prefix string) {
		for m := range types.NewMethodSet(of).Methods() {
			if m.Obj().Exported() {
				has[m.Obj().Name()] = mention(prefix, m.Type())
			}
		}
	}
	addMethods(types.NewPointer(t), "pointer method ")
	addMethods(t, "method ")
	n.has = has
	return n
}

// addFields adds the exported fields of s, also the promoted ones.
func addFields(has map[string]apiNode, s *types.Struct) {
	for f := range s.Fields() {
		t := f.Type()
		if p, ok := t.(*types.Pointer); ok {
			t = p.Elem()
		}
		if embedded, ok := t.Underlying().(*types.Struct); ok && f.Embedded() {
			addFields(has, embedded)
		}
	}
	for f := range s.Fields() {
		if f.Exported() {
			has[f.Name()] = mention("", f.Type())
		}
	}
}

func declare(o types.Object) apiNode {
	switch o.(type) {
	case *types.TypeName:
		return define(o.Type())
	case *types.Const:
		return mention("const ", o.Type())
	case *types.Var:
		return mention("var ", o.Type())
	}
	return mention("", o.Type())
}

// list returns the lines of the listing.
func (a api) list() []string {
	var lines []string
	listed := map[*types.Named]bool{}
	var add func(path string, n apiNode)
	add = func(path string, n apiNode) {
		lines = append(lines, path+": "+n.text)
		for _, name := range slices.Sorted(maps.Keys(n.has)) {
			add(path+"."+name, n.has[name])
		}
		for i, t := range n.ours {
			if isHidden(t) && !listed[t] {
				listed[t] = true
				add(fmt.Sprintf("%s#%d", path, i), define(t))
			}
		}
	}
	exported := a.exported()
	for _, o := range exported {
		if alias, ok := o.(*types.TypeName); ok && alias.IsAlias() {
			if t, ok := types.Unalias(o.Type()).(*types.Named); ok {
				listed[t] = true // under the alias
			}
		}
	}
	for _, o := range exported {
		add(o.Pkg().Name()+"."+o.Name(), declare(o))
	}
	return lines
}

var (
	pathStep      = regexp.MustCompile(`[.#]?\w+`)
	qualifiedName = regexp.MustCompile(`\w+\.\w+`)
)

// lookup returns the exported object with a name such as broker.Config, or nil.
func (a api) lookup(qualified string) types.Object {
	pkg, name, _ := strings.Cut(qualified, ".")
	if a[pkg] == nil {
		return nil
	}
	return a[pkg].Scope().Lookup(name)
}

// breach says how the API breaks a line of an older listing. It returns "" if the line still holds.
func (a api) breach(line string) string {
	path, want, _ := strings.Cut(line, ": ")
	steps := pathStep.FindAllString(path, -1)
	o := a.lookup(steps[0] + steps[1])
	if o == nil {
		return path + " is gone"
	}
	n := declare(o)
	for _, step := range steps[2:] {
		var found bool
		if i, err := strconv.Atoi(step[1:]); err != nil {
			n, found = n.has[step[1:]]
		} else if found = i < len(n.ours); found {
			n = define(n.ours[i])
		}
		if !found {
			return path + " is gone"
		}
	}
	// A type of the listing may have become an alias.
	want = qualifiedName.ReplaceAllStringFunc(want, func(name string) string {
		if o := a.lookup(name); o != nil {
			return mention("", o.Type()).text
		}
		return name
	})
	if n.text != want && "pointer "+n.text != want { // a method of the value is one of the pointer too
		return fmt.Sprintf("%s is %s, and was %s", path, n.text, want)
	}
	return ""
}

// changedBy08e7ace matches the members of internal types in the listing of 741da2b. 08e7ace changed some of them, such as the
// histograms of wake-ups from slices to arrays. No code can fit both releases there, so the listing of 08e7ace holds.
var changedBy08e7ace = regexp.MustCompile(`#|^(broker\.Wakeup|client\.Wakeups)\.(Items|Bytes)Hist:`)

func TestReleasedAPI(t *testing.T) {
	racetest.Heavy(t)
	t.Parallel()
	now := loadAPI(t, ".")
	if len(now) != len(publicPackages) {
		t.Errorf("found %d of the public packages %v", len(now), publicPackages)
	}
	forEachRelease(t, func(t *testing.T, dir string) {
		for _, line := range readListing(t, dir, apiFile) {
			if filepath.Base(dir) == "741da2b" && changedBy08e7ace.MatchString(line) {
				continue
			}
			if breach := now.breach(line); breach != "" {
				t.Error(breach)
			}
		}
	})
}

// TestReleasedAPISees checks that each kind of change is told apart.
func TestReleasedAPISees(t *testing.T) {
	const released = `
		type T struct{ A int; H *hidden }
		type hidden struct{ N int }
		func (T) M(n int) error { return nil }
		type I interface{ M(int) error }
		func F(t T, more ...string) {}
		const C = 1`
	listing := checkAPI(t, released).list()
	for _, tt := range []struct{ old, new, want string }{
		{"A int", "A, B int", ""},
		{"hidden", "other", ""},
		{"n int", "count int", ""},
		{"const C = 1", "", "p.C is gone"},
		{"const C", "var C", "p.C is var int, and was const untyped int"},
		{"A int", "A int64", "p.T.A is int64, and was int"},
		{"N int", "n int", "p.T.H#0.N is gone"},
		{"func (T)", "func (*T)", "p.T.M is pointer method func(int) (error), and was method func(int) (error)"},
		{"M(int) error", "M(int) error; N()", "p.I is interface{M; N}, and was interface{M}"},
		{"...string", "[]string", "p.F is func(p.T, []string), and was func(p.T, []string...)"},
		{"type T struct", "type T = U; type U struct", ""},
	} {
		now, got := checkAPI(t, strings.ReplaceAll(released, tt.old, tt.new)), ""
		for _, line := range listing {
			got += now.breach(line)
		}
		if got != tt.want {
			t.Errorf("%q in place of %q: got %q, want %q", tt.new, tt.old, got, tt.want)
		}
	}
}

// checkAPI returns the API of a package p with this source.
func checkAPI(t *testing.T, source string) api {
	t.Helper()
	fset := token.NewFileSet()
	file, err := parser.ParseFile(fset, "p.go", "package p\n"+source, 0)
	if err != nil {
		t.Fatal(err)
	}
	p, err := new(types.Config).Check(path.Join(module, "p"), fset, []*ast.File{file}, nil)
	if err != nil {
		t.Fatal(err)
	}
	return api{"p": p}
}
