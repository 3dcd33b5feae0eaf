package repo_test

import (
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"maps"
	"path"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"felix/internal/plan/workload"
)

// kindsPackage defines the factors and the kinds of run, and so may test for both.
const kindsPackage = "internal/plan/workload"

// kindSigns says how code could tell that a case has a kind of run.
type kindSigns struct {
	kind *workload.RunKind
	// ownWords mark the kind's own code, if the name of a file or of its folder has one. That code may use the signs.
	ownWords []string

	amounts    []string // fields that are zero without the kind
	lists      []string // fields that are empty without it
	toggles    []string // fields that are false without it
	predicates []string // methods
}

// signsOfKinds has a row for each of workload.RunKinds, under the name of its variable.
var signsOfKinds = map[string]kindSigns{
	"LatencyRun":    {kind: workload.LatencyRun}, // these two have no factor: they follow from the load
	"ThroughputRun": {kind: workload.ThroughputRun},
	"RampRun":       {kind: workload.RampRun, ownWords: []string{"ramp"}, amounts: []string{"Ramp"}},
	"BacklogRun":    {kind: workload.BacklogRun, ownWords: []string{"backlog"}, amounts: []string{"Backlog"}},
	"ConsumeRun":    {kind: workload.ConsumeRun, ownWords: []string{"backlog"}, predicates: []string{"ConsumesAlone"}},
	"FaultRun":      {kind: workload.FaultRun, ownWords: []string{"fault"}, amounts: []string{"Fault"}, predicates: []string{"Planned"}},
	"ConnectRun":    {kind: workload.ConnectRun, ownWords: []string{"crowd"}, amounts: []string{"ConnectRate"}},
	"IdleRun":       {kind: workload.IdleRun, ownWords: []string{"crowd"}, amounts: []string{"IdleConns"}},
	"ChurnRun":      {kind: workload.ChurnRun, ownWords: []string{"crowd"}, amounts: []string{"Churn"}},
	"ReplyRun":      {kind: workload.ReplyRun, ownWords: []string{"reply"}, toggles: []string{"Reply"}},
	"StepsRun":      {kind: workload.StepsRun, ownWords: []string{"steps"}, lists: []string{"RateProfile"}, predicates: []string{"Uneven"}},
	"AloneRun": {
		kind: workload.AloneRun, ownWords: []string{"alone"},
		amounts: []string{"Fanout"}, toggles: []string{"NoSubscribers"}, predicates: []string{"Alone"},
	},
}

func TestKindsHaveSigns(t *testing.T) {
	rows := slices.Collect(maps.Values(signsOfKinds))
	for _, kind := range workload.RunKinds {
		if !slices.ContainsFunc(rows, func(s kindSigns) bool { return s.kind == kind }) {
			t.Errorf("signsOfKinds has no row for %s", kind.Name)
		}
	}
}

// TestKindsAreAskedOnlyInRows checks that a package has at most one table of the kinds of run, that the table has a row for every
// kind, and that no other code tests for a kind. It goes by names and not by types, which would need a build of everything.
func TestKindsAreAskedOnlyInRows(t *testing.T) {
	t.Parallel()
	tables := map[string]int{} // by package
	for _, file := range repositoryFiles(t) {
		pkg := path.Dir(file)
		if path.Ext(file) != ".go" || strings.HasSuffix(file, "_test.go") || pkg == kindsPackage || matches(forTests, pkg) {
			continue
		}
		fset := token.NewFileSet()
		tree, err := parser.ParseFile(fset, file, nil, parser.SkipObjectResolution)
		if err != nil {
			t.Fatal(err)
		}
		found := findKinds(fset, tree)
		for _, row := range found.MissingRows {
			t.Errorf("%s: add that row, even if it is empty", row)
		}
		for _, question := range found.Questions {
			t.Errorf("%s: ask workload.Has for the property that this code needs, or move it to the kind's row", question)
		}
		if found.Tables > 0 {
			tables[pkg] += found.Tables
		}
	}
	for pkg, n := range tables {
		if n > 1 {
			t.Errorf("%s has %d tables of the kinds of run: join their rows", pkg, n)
		}
	}
	if tables["internal/record/runrecord"] == 0 {
		t.Error("the table of the results was not found, so other tables may go unchecked too")
	}
}

// kindUses is what one file does with the kinds of run. The texts begin with a position.
type kindUses struct {
	Tables      int
	MissingRows []string
	Questions   []string
}

func findKinds(fset *token.FileSet, tree *ast.File) (found kindUses) {
	file := fset.Position(tree.Pos()).Filename
	words := append(strings.Split(strings.TrimSuffix(path.Base(file), ".go"), "_"), path.Base(path.Dir(file)))
	at := func(n ast.Node) string { return fmt.Sprintf("%s:%d", file, fset.Position(n.Pos()).Line) }
	names := slices.Sorted(maps.Keys(signsOfKinds))
	keys := map[ast.Expr]bool{} // of rows
	ast.PreorderStack(tree, nil, func(n ast.Node, stack []ast.Node) bool {
		switch n := n.(type) {
		case *ast.CompositeLit:
			rows := keysOfKindTable(n)
			if len(rows) == 0 {
				break
			}
			found.Tables++
			for _, name := range names {
				if key := rows["workload."+name]; key != nil {
					keys[key] = true
				} else {
					found.MissingRows = append(found.MissingRows, fmt.Sprintf("%s: the table has no row for %s", at(n), name))
				}
			}
		case *ast.SelectorExpr:
			for _, name := range names {
				signs := signsOfKinds[name]
				asks := n.Sel.Name == name && !keys[n] || signs.areTestedBy(n, stack)
				if asks && !slices.ContainsFunc(words, func(w string) bool { return slices.Contains(signs.ownWords, w) }) {
					found.Questions = append(found.Questions, fmt.Sprintf("%s: %s asks for %s", at(n), types.ExprString(n), name))
				}
			}
		}
		return true
	})
	return found
}

// keysOfKindTable returns the keys of a map whose keys are kinds of run, by their text. It returns none for any other literal.
func keysOfKindTable(literal *ast.CompositeLit) map[string]ast.Expr {
	table, isMap := literal.Type.(*ast.MapType)
	if !isMap || types.ExprString(table.Key) != "*workload.RunKind" {
		return nil
	}
	keys := map[string]ast.Expr{}
	for _, row := range literal.Elts {
		key := row.(*ast.KeyValueExpr).Key
		keys[types.ExprString(key)] = key
	}
	return keys
}

// areTestedBy reports whether the selector, below the nodes of the stack, decides on one of the signs. To compute with an amount,
// or to copy or set a factor, decides nothing.
func (s kindSigns) areTestedBy(selector *ast.SelectorExpr, stack []ast.Node) bool {
	parent, grandparent := stack[len(stack)-1], stack[len(stack)-2]
	call, inCall := parent.(*ast.CallExpr)
	switch name := selector.Sel.Name; {
	case slices.Contains(s.predicates, name):
		return inCall && call.Fun == selector && len(call.Args) == 0
	case slices.Contains(s.amounts, name):
		return comparesWith(parent, "0", "(workload."+name+"{})")
	case slices.Contains(s.lists, name):
		return comparesWith(parent, "nil") || inCall && types.ExprString(call.Fun) == "len" && comparesWith(grandparent, "0")
	case slices.Contains(s.toggles, name):
		return isCondition(parent) || isReadFromCase(selector, parent)
	}
	return false
}

// comparesWith reports whether n is a comparison with one of the values on its right.
func comparesWith(n ast.Node, values ...string) bool {
	binary, ok := n.(*ast.BinaryExpr)
	return ok && binary.Op.Precedence() == token.EQL.Precedence() && slices.Contains(values, types.ExprString(binary.Y))
}

// isCondition reports whether n takes its operands as true or false.
func isCondition(n ast.Node) bool {
	switch n := n.(type) {
	case *ast.IfStmt, *ast.CaseClause:
		return true
	case *ast.UnaryExpr:
		return n.Op == token.NOT
	case *ast.BinaryExpr:
		return n.Op == token.LAND || n.Op == token.LOR
	}
	return false
}

// isReadFromCase reports whether the selector reads a field of something called Case, other than to copy it into another case.
func isReadFromCase(selector *ast.SelectorExpr, parent ast.Node) bool {
	switch parent := parent.(type) {
	case *ast.KeyValueExpr:
		if types.ExprString(parent.Key) == selector.Sel.Name {
			return false
		}
	case *ast.AssignStmt:
		if slices.Contains(parent.Lhs, ast.Expr(selector)) {
			return false
		}
	}
	return strings.HasSuffix(types.ExprString(selector.X), ".Case")
}

// TestKindsAreAskedOnlyInRowsSees checks that findKinds tells each way to ask for a kind from the uses that are allowed.
func TestKindsAreAskedOnlyInRowsSees(t *testing.T) {
	asks := func(text string) kindUses { return kindUses{Questions: []string{"p/f.go:1: " + text}} }
	table := "_ = map[*workload.RunKind]int{"
	for name := range signsOfKinds {
		table += "workload." + name + ": 1, "
	}
	table += "}"
	for _, tt := range []struct {
		file, code string
		want       kindUses
	}{
		{"p/f.go", "_ = workload.KindOf(c) == workload.RampRun", asks("workload.RampRun asks for RampRun")},
		{"p/f.go", "_ = c.Backlog > 0", asks("c.Backlog asks for BacklogRun")},
		{"p/f.go", "_ = c.Fault != (workload.Fault{})", asks("c.Fault asks for FaultRun")},
		{"p/f.go", "_ = c.Fault.Planned()", asks("c.Fault.Planned asks for FaultRun")},
		{"p/f.go", "_ = len(c.RateProfile) == 0", asks("c.RateProfile asks for StepsRun")},
		{"p/f.go", "switch { case c.Reply: }", asks("c.Reply asks for ReplyRun")},
		{"p/f.go", "g(r.Case.NoSubscribers)", asks("r.Case.NoSubscribers asks for AloneRun")},
		{"p/f.go", "_ = 2*c.Backlog.FillTime(c) + c.IdleConns*0", kindUses{}},
		{"p/f.go", "p.Case.Reply, _ = false, Case{Reply: p.Case.Reply}", kindUses{}},
		{"p/f.go", "_ = r.Backlog != nil && len(m.Reply) > 0 && evidence.Alone(trials)", kindUses{}},
		{"p/late_backlog.go", "_ = c.Backlog > 0", kindUses{}},
		{"crowd/f.go", "_ = c.Churn > 0", kindUses{}},
		{"p/backlog.go", "_ = c.Alone()", kindUses{Questions: []string{"p/backlog.go:1: c.Alone asks for AloneRun"}}},
		{"p/f.go", table, kindUses{Tables: 1}},
		{
			"p/f.go", strings.Replace(table, "workload.IdleRun: 1, ", "", 1),
			kindUses{Tables: 1, MissingRows: []string{"p/f.go:1: the table has no row for IdleRun"}},
		},
	} {
		fset := token.NewFileSet()
		tree, err := parser.ParseFile(fset, tt.file, "package p; func f() { "+tt.code+" }", parser.SkipObjectResolution)
		if err != nil {
			t.Fatal(err)
		}
		if diff := cmp.Diff(tt.want, findKinds(fset, tree)); diff != "" {
			t.Errorf("%s in %s (-want +got):\n%s", tt.code, tt.file, diff)
		}
	}
}
