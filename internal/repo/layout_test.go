// Package repo_test checks the repository as a whole: its folders, which package may import which, the scripts, and the
// commands in the README.
package repo_test

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"io"
	"maps"
	"os"
	"os/exec"
	"path"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
)

const module = "felix"

// floor is the level of a package. A package may only import packages of its own floor or of a lower one.
type floor int

const (
	ground   floor = iota // internal/ and presets/: what all share
	system                // the system under test, and what measures
	assembly              // what puts both together
	mains                 // the commands
)

// place says where the packages of a folder stand.
type place struct {
	floor floor
	quic  bool // they may link quic-go, directly or through other packages
}

// places holds for a folder and all below it. The longest path decides.
var places = map[string]place{
	"internal":                 {floor: ground},
	"internal/felix/transport": {floor: ground, quic: true},
	"presets":                  {floor: ground},

	"broker":                         {floor: system, quic: true},
	"client":                         {floor: system, quic: true},
	"latencydemo/internal/probe":     {floor: system, quic: true},
	"latencydemo/internal/cluster":   {floor: system, quic: true},
	"latencydemo/internal/measure":   {floor: system},
	"latencydemo/internal/hedge":     {floor: system},
	"latencydemo/internal/link":      {floor: system},
	"latencydemo/internal/prompage":  {floor: system},
	"latencydemo/internal/adminhttp": {floor: system},
	"latencydemo/internal/harm":      {floor: system},
	"latencydemo/driver":             {floor: system},

	"broker/internal/brokertest":              {floor: assembly, quic: true},
	"broker/soak":                             {floor: assembly},
	"latencydemo/internal/trial":              {floor: assembly, quic: true},
	"latencydemo/driver/drivertest":           {floor: assembly, quic: true},
	"latencydemo/internal/summary":            {floor: assembly},
	"latencydemo/systems":                     {floor: assembly},
	"latencydemo/systems/internal/systemtest": {floor: assembly, quic: true},

	"broker/brokerd": {floor: mains, quic: true},
	"latencydemo":    {floor: mains, quic: true},
	"matrix":         {floor: mains},
	"analysis":       {floor: mains},
}

// placeOf returns the place of a package. TestLayoutTopLevelFolders sees to it that there is one.
func placeOf(pkg string) place {
	for ; pkg != "."; pkg = path.Dir(pkg) {
		if p, ok := places[pkg]; ok {
			return p
		}
	}
	return place{}
}

var (
	// small are packages that every package may import.
	small = []string{
		"internal/show/display", "internal/small/enum", "internal/show/markup", "internal/small/optional", "internal/small/phrase", "internal/small/quantity", "internal/small/secret",
		"internal/small/felixenv", "internal/small/textfile", "internal/small/typo", "internal/small/yamlfile",
	}
	forTests = []string{
		"internal/testkit/racetest", "internal/testkit/servertest", "internal/testkit/faults", "internal/testkit/casetest", "broker/internal/brokertest",
		"latencydemo/driver/drivertest", "latencydemo/internal/trial/trialtest", "latencydemo/systems/internal/systemtest",
		"internal/testkit/displaytest", "internal/testkit/calm", "internal/testkit/proctest", "internal/testkit/pairtest",
		"internal/testkit/releasetest",
		"internal/testkit/enginetest", "internal/testkit/hermetic", "internal/testkit/testreport", "internal/testkit/typetest",
	}
	everything = []string{"..."}
)

// prohibitions forbid imports within this module that the floors allow. They are not for tests. "a/..." is a and all below it.
var prohibitions = []struct {
	from, butFrom []string
	to, butTo     []string
	why           string
}{
	{from: slices.Concat(small, []string{"internal/felix/wire", "internal/judge/stat", "internal/felix/fifo", "internal/felix/settings"}), to: everything, butTo: small,
		why: "it stands alone"},
	{from: []string{"latencydemo/internal/witness"}, to: everything,
		why: "a witness shares no code with the bench"},
	{from: []string{"broker", "broker/internal/...", "client/...", "internal/felix/transport"},
		butFrom: []string{"broker/internal/brokertest", "broker/internal/metrics"}, to: everything,
		butTo: slices.Concat(small, []string{"broker/internal/...", "client/endpoint", "internal/felix/fifo", "internal/felix/lag", "internal/felix/wire", "internal/felix/transport", "internal/felix/rawcall", "internal/felix/resend"}),
		why:   "broker and client are libraries that know only the protocol"},
	{from: []string{"broker/..."}, to: []string{"latencydemo/...", "presets", "internal/record/...", "internal/plan/...", "internal/session/..."},
		why: "the system under test knows nothing of benchmarks"},
	{from: everything, butFrom: []string{"broker/...", "latencydemo/internal/trial/target/felix"}, to: []string{"broker", "client"},
		why: "the bench reaches Felix through one package"},
	{from: everything, butFrom: []string{"latencydemo/internal/trial/target/..."}, to: []string{"latencydemo/internal/trial/target/..."},
		butTo: []string{"latencydemo/internal/trial/target", "latencydemo/internal/trial/target/sut", "latencydemo/internal/trial/target/marker"},
		why:   "only package target asks which system is under test"},
	{from: everything, butFrom: []string{"broker/brokerd"}, to: []string{"broker/internal/metrics"},
		why: "only brokerd links the Prometheus client"},
	{from: everything, butFrom: []string{"latencydemo/systems/...", "latencydemo/bench", "matrix"}, to: []string{"latencydemo/systems/..."},
		why: "the bench knows other systems only as drivers"},
	{from: []string{"internal/...", "analysis/..."}, to: []string{"latencydemo/...", "matrix/..."},
		why: "what the commands share is in internal/, and knows none of them"},
	{from: []string{"internal/record/...", "internal/judge/..."}, to: []string{"internal/show/..."},
		why: "what was seen, and what follows from it, does not depend on how it is shown"},
	{from: []string{"latencydemo/internal/trial/..."}, butFrom: []string{"latencydemo/internal/trial"}, to: []string{"latencydemo/internal/trial/validity"},
		why: "a trial flows one way: observe, record, judge"},
	{from: []string{"latencydemo/internal/trial/control", "latencydemo/internal/trial/observe"}, to: []string{"latencydemo/internal/trial/recorder"},
		why: "a trial flows one way: observe, record, judge"},
	{from: []string{"latencydemo/internal/trial/recorder"}, to: []string{"internal/record/finding", "internal/judge/..."},
		why: "the recorder raises no findings: package validity does"},
	{from: []string{"matrix/internal/engine"}, to: []string{"matrix/...", "internal/cli/caseflags"}, butTo: []string{"matrix/internal/cmd"},
		why: "the engine knows neither the commands nor their flags"},
	{from: everything, butFrom: forTests, to: forTests,
		why: "it is for tests"},
}

// matches reports whether one of the patterns names the package.
func matches(patterns []string, pkg string) bool {
	return slices.ContainsFunc(patterns, func(pattern string) bool {
		folder, below := strings.CutSuffix(pattern, "...")
		return pkg == pattern || below && strings.HasPrefix(pkg+"/", folder)
	})
}

// dependencyRules says which packages may import a dependency directly. Tests may import any.
var dependencyRules = []struct {
	prefix string
	only   []string
	why    string
}{
	{"github.com/spf13/pflag", []string{"internal/cli/...", "internal/plan/deployment", "latencydemo/bench", "matrix/...", "analysis", "broker/brokerd",
		"latencydemo/internal/options", "latencydemo/internal/calibrate", "latencydemo/internal/capacity"}, "flags belong to commands"},
	{"gopkg.in/yaml.v3", []string{"internal/felix/settings", "internal/plan/grid", "internal/plan/omb", "internal/judge/gate",
		"internal/plan/deployment", "internal/plan/deployment/foreign", "internal/small/yamlfile", "presets"}, "settings, grids, workloads, gates, targets and profiles are the only YAML"},
	{"github.com/prometheus/procfs", []string{"internal/machine/..."}, "only they know the machine"},
	{"github.com/prometheus/c", []string{"broker/internal/metrics", "latencydemo/internal/prompage"}, "only brokerd exports metrics, and one package reads them"}, // client_* and common
	{"github.com/golang-jwt/", []string{"broker"}, "the broker checks tokens, nobody else"},
	{"golang.org/x/term", []string{"internal/show/display"}, "one package knows what a terminal is"},
	{"github.com/google/pprof", []string{"internal/machine/cputime"}, "profiles are read in one place"},
	{"golang.org/x/exp", []string{"internal/machine/cputime"}, "profiles are read in one place"},
	{"github.com/ianlancetaylor/demangle", []string{"internal/machine/cputime"}, "profiles are read in one place"},
	{"github.com/nats-io/", []string{"latencydemo/systems/nats/..."}, "latencydemo must compile fast"},
	{"github.com/eclipse/", []string{"latencydemo/systems/mqtt"}, "latencydemo must compile fast"},
	{"github.com/twmb/", []string{"latencydemo/systems/kafka"}, "latencydemo must compile fast"},
	{"github.com/rabbitmq/", []string{"latencydemo/systems/rabbitmq"}, "latencydemo must compile fast"},
	{"encoding/csv", []string{"internal/show/markup"}, "its writer keeps text from becoming a formula in a spreadsheet"},
	{"gonum.org/v1/plot", []string{"analysis/internal/chart"}, "pictures are drawn in one place"},
}

// sourceRules forbids certain code in a package, where a list of imports is too coarse.
var sourceRules = []struct {
	packages []string
	imports  []string // forbidden imports
	uses     []string // forbidden names; "os.*" is everything in os except its error values
	noGo     bool     // no go statement
	later    bool
	why      string
}{
	{
		packages: []string{"broker", "client", "internal/felix/fifo",
			"broker/internal/chain", "broker/internal/cache", "broker/internal/frames"},
		imports: []string{"flag", "log", "os/exec", "os/signal", "path/filepath", "embed", "testing"},
		uses: []string{"os.*", "fmt.Print", "fmt.Printf", "fmt.Println",
			"slog.SetDefault", "slog.Debug", "slog.Info", "slog.Warn", "slog.Error", "slog.Log"},
		why: "the system under test knows no flags, environment, files or global loggers: it has a Config",
	},
	{
		packages: []string{"broker", "internal/felix/fifo",
			"broker/internal/chain", "broker/internal/cache", "broker/internal/frames"},
		uses: []string{"slog.Default"},
		why:  "only the client falls back on the program's logger, so that no loss is silent by default",
	},
	{
		packages: []string{"internal/felix/wire"},
		imports:  []string{"net", "time", "os", "sync", "context", "log/slog"},
		noGo:     true,
		why:      "wire is pure encoding: no sockets, clocks or goroutines",
	},
	{
		packages: []string{"internal/plan/advice", "internal/plan/workload", "internal/plan/levels", "internal/plan/runsize", "internal/plan/casekey", "internal/plan/crowded"},
		imports:  []string{"net", "os/exec", "log/slog"},
		noGo:     true,
		why:      "cases are data and arithmetic",
	},
	{
		packages: []string{"internal/judge/stat", "internal/judge/compare", "internal/judge/pairing", "internal/judge/absolute", "internal/judge/verdict"},
		imports:  []string{"net", "os", "os/exec", "log/slog"},
		noGo:     true,
		why:      "statistics are numbers in, numbers out",
	},
}

// topLevel lists the folders of the repository. The value is true for a folder that is planned and does not exist yet.
// Hidden folders belong to tools and are not checked.
var topLevel = map[string]bool{
	"analysis": false, "broker": false, "client": false, "docs": false, "internal": false, "latencydemo": false,
	"matrix": false, "presets": false, "results": false, "scripts": false,
}

func TestLayoutTopLevelFolders(t *testing.T) {
	found := map[string]bool{}
	for _, file := range repositoryFiles(t) {
		if top, _, below := strings.Cut(file, "/"); below && !strings.HasPrefix(top, ".") {
			found[top] = true
		}
	}
	for name := range found {
		later, known := topLevel[name]
		if !known {
			t.Errorf("folder %s/: the top-level folders are fixed: %v", name, slices.Sorted(maps.Keys(topLevel)))
		}
		if later {
			t.Errorf("folder %s/ has arrived: set its entry in topLevel to false, so that it is missed when it goes", name)
		}
	}
	for name, later := range topLevel {
		if !found[name] && !later {
			t.Errorf("folder %s/ is gone", name)
		}
	}
}

// CONTRIBUTING.md leaves it to the comments of the packages to say what each does.
func TestLayoutPackagesHaveComments(t *testing.T) {
	for _, p := range listPackages(t, "linux") {
		if p.Doc == "" && len(p.GoFiles) > 0 {
			t.Errorf("package %s has no comment", p.path)
		}
	}
}

func TestLayoutFoldersWithoutGo(t *testing.T) {
	var embeds []string
	for _, file := range repositoryFiles(t) {
		if path.Ext(file) != ".go" {
			continue
		}
		switch top, _, _ := strings.Cut(file, "/"); {
		case strings.HasPrefix(file, "scripts/kubernetes/"): // a module of its own, which only tests the files there
		case top == "scripts" || top == "results":
			t.Errorf("%s: %s/ holds no Go", file, top)
		case top == "presets" && !strings.HasSuffix(file, "_test.go"):
			embeds = append(embeds, file)
		}
	}
	if len(embeds) > 1 {
		t.Errorf("presets/ holds one file of Go, which embeds the YAML; got %v", embeds)
	}
}

func TestImports(t *testing.T) {
	for _, goos := range []string{"linux", "darwin"} {
		for _, p := range listPackages(t, goos) {
			for _, imported := range p.Imports {
				if why := whyForbidden(p.path, imported); why != "" {
					t.Errorf("%s: %s imports %s: %s", goos, p.path, imported, why)
				}
			}
			for _, imported := range slices.Concat(p.TestImports, p.XTestImports) {
				if below, ours := strings.CutPrefix(imported, module+"/"); ours && placeOf(below).floor > placeOf(p.path).floor {
					t.Errorf("%s: the tests of %s import %s, which stands above it", goos, p.path, below)
				}
			}
			if i := slices.IndexFunc(p.Deps, isQUIC); i >= 0 && !placeOf(p.path).quic {
				t.Errorf("%s: %s links %s; only the system under test and what runs it do", goos, p.path, p.Deps[i])
			}
		}
	}
}

// whyForbidden returns the rule that an import of the package at from breaks, or "". It is not for imports of tests.
func whyForbidden(from, imported string) string {
	to, ours := strings.CutPrefix(imported, module+"/")
	if !ours {
		for _, d := range dependencyRules {
			if strings.HasPrefix(imported, d.prefix) && !matches(d.only, from) {
				return fmt.Sprintf("only %v may: %s", d.only, d.why)
			}
		}
		return ""
	}
	if placeOf(to).floor > placeOf(from).floor {
		return "that stands above it"
	}
	if stageOf(from) >= 0 && stageOf(to) > stageOf(from) {
		return "that belongs to a later stage"
	}
	for _, p := range prohibitions {
		if matches(p.from, from) && !matches(p.butFrom, from) && matches(p.to, to) && !matches(p.butTo, to) {
			return p.why
		}
	}
	return ""
}

func TestImportsRulesSee(t *testing.T) {
	for _, planted := range [][2]string{
		{"internal/new", "felix/client/endpoint"},
		{"latencydemo/internal/measure/hist", "felix/latencydemo/internal/trial/runplan"},
		{"internal/small/phrase", "felix/internal/small/git"},
		{"internal/plan/grid", "felix/internal/record/runrecord"},
		{"internal/judge/gate", "felix/internal/session"},
		{"internal/judge/verdict", "felix/internal/show/display"},
		{"internal/record/store", "felix/internal/show/markup"},
		{"client", "felix/internal/felix/settings"},
		{"broker/service", "felix/latencydemo/driver"},
		{"latencydemo/internal/trial/drive", "felix/client"},
		{"latencydemo/internal/trial/target/other", "felix/client"},
		{"latencydemo/internal/trial/drive", "felix/latencydemo/internal/trial/target/other"},
		{"latencydemo/internal/trial/target/felix", "felix/broker/internal/metrics"},
		{"latencydemo/internal/trial/recorder", "felix/latencydemo/internal/trial/validity"},
		{"latencydemo/internal/trial/recorder", "felix/internal/record/finding"},
		{"latencydemo/internal/trial/observe", "felix/latencydemo/internal/trial/recorder"},
		{"latencydemo/internal/trial/validity", "felix/latencydemo/systems/kafka"},
		{"analysis", "felix/latencydemo/driver"},
		{"matrix", "felix/internal/testkit/racetest"},
		{"internal/judge/verdict", "github.com/spf13/pflag"},
	} {
		if whyForbidden(planted[0], planted[1]) == "" {
			t.Errorf("%s may import %s", planted[0], planted[1])
		}
	}
}

// A rule that names a package that is gone guards nothing.
func TestImportsEveryRuleHasItsPackage(t *testing.T) {
	packages := listPackages(t, "linux")
	var named []string
	for folder := range places {
		named = append(named, folder+"/...")
	}
	for _, folder := range stages {
		named = append(named, folder+"/...")
	}
	for _, p := range prohibitions {
		named = slices.Concat(named, p.from, p.butFrom, p.to, p.butTo)
	}
	for _, pattern := range named {
		if !slices.ContainsFunc(packages, func(p listedPackage) bool { return matches([]string{pattern}, p.path) }) {
			t.Errorf("there is no package %s", pattern)
		}
	}
	for _, d := range dependencyRules {
		isIt := func(imported string) bool { return strings.HasPrefix(imported, d.prefix) }
		if !slices.ContainsFunc(packages, func(p listedPackage) bool { return slices.ContainsFunc(p.Imports, isIt) }) {
			t.Errorf("nothing imports %s", d.prefix)
		}
	}
}

func TestImportsSource(t *testing.T) {
	for _, rule := range sourceRules {
		for _, dir := range rule.packages {
			files, err := filepath.Glob(filepath.Join(filepath.FromSlash(dir), "*.go"))
			if err != nil {
				t.Fatal(err)
			}
			files = slices.DeleteFunc(files, func(f string) bool { return strings.HasSuffix(f, "_test.go") })
			if len(files) == 0 && !rule.later {
				t.Errorf("%s is gone, and its rule guards nothing", dir)
			}
			for _, file := range files {
				for _, breach := range sourceBreaches(t, file, rule.imports, rule.uses, rule.noGo) {
					t.Errorf("%s: %s", breach, rule.why)
				}
			}
		}
	}
}

// sourceBreaches returns the places where a file breaks the given rules, as "file:line:column: what".
func sourceBreaches(t *testing.T, file string, imports, uses []string, noGo bool) []string {
	t.Helper()
	fset := token.NewFileSet()
	tree, err := parser.ParseFile(fset, file, nil, parser.SkipObjectResolution)
	if err != nil {
		t.Fatal(err)
	}
	var breaches []string
	report := func(pos token.Pos, format string, args ...any) {
		breaches = append(breaches, fmt.Sprintf("%s: %s", fset.Position(pos), fmt.Sprintf(format, args...)))
	}
	packages := map[string]string{} // name of the package in this file -> its own name
	for _, spec := range tree.Imports {
		imported, err := strconv.Unquote(spec.Path.Value)
		if err != nil {
			t.Fatal(err)
		}
		if slices.Contains(imports, imported) {
			report(spec.Pos(), "imports %s", imported)
		}
		name := path.Base(imported)
		if spec.Name != nil {
			name = spec.Name.Name
		}
		packages[name] = path.Base(imported)
	}
	ast.Inspect(tree, func(n ast.Node) bool {
		switch n := n.(type) {
		case *ast.GoStmt:
			if noGo {
				report(n.Pos(), "starts a goroutine")
			}
		case *ast.SelectorExpr:
			if x, ok := n.X.(*ast.Ident); ok {
				name := packages[x.Name]
				all := slices.Contains(uses, name+".*") && !strings.HasPrefix(n.Sel.Name, "Err")
				if all || slices.Contains(uses, name+"."+n.Sel.Name) {
					report(n.Pos(), "uses %s.%s", name, n.Sel.Name)
				}
			}
		}
		return true
	})
	return breaches
}

// TestLayoutSleeps checks that tests call time.Sleep only in the fake time of testing/synctest. In real time, a test must
// wait for an event instead. If one file of a package uses synctest, all tests of the package may sleep.
func TestLayoutSleeps(t *testing.T) {
	bubbles := map[string]bool{}
	var tests []string
	for _, file := range repositoryFiles(t) {
		if !strings.HasSuffix(file, ".go") {
			continue
		}
		if len(sourceBreaches(t, file, []string{"testing/synctest"}, nil, false)) > 0 {
			bubbles[path.Dir(file)] = true
		}
		if strings.HasSuffix(file, "_test.go") {
			tests = append(tests, file)
		}
	}
	for _, file := range tests {
		const profilesSleeps = "internal/machine/cputime/waits_test.go" // its sleeps are what it traces, and wait for nothing
		if bubbles[path.Dir(file)] || file == profilesSleeps {
			continue
		}
		for _, breach := range sourceBreaches(t, file, nil, []string{"time.Sleep"}, false) {
			t.Errorf("%s outside testing/synctest: wait for the event", breach)
		}
	}
}

// TestImportsSourceSees checks that sourceBreaches finds each kind of breach in a file made for this.
func TestImportsSourceSees(t *testing.T) {
	file := filepath.Join(t.TempDir(), "planted.go")
	const planted = `package planted
import (
	"time"
	stdos "os"
	"log/slog"
)
var _ = stdos.ErrDeadlineExceeded
var home = stdos.Getenv("HOME")
func f() { go slog.Info(time.Now().String()) }
`
	if err := os.WriteFile(file, []byte(planted), 0o600); err != nil {
		t.Fatal(err)
	}
	got := sourceBreaches(t, file, []string{"time"}, []string{"os.*", "slog.Info"}, true)
	want := []string{":3:2: imports time", ":8:12: uses os.Getenv", ":9:12: starts a goroutine", ":9:15: uses slog.Info"}
	if len(got) != len(want) {
		t.Fatalf("sourceBreaches = %q, want %q", got, want)
	}
	for i := range want {
		if !strings.HasSuffix(got[i], want[i]) {
			t.Errorf("breach %d = %q, want %q", i, got[i], want[i])
		}
	}
}

// listedPackage holds the fields of go list's output that the tests need.
type listedPackage struct {
	path                                     string // below the module
	Name, ImportPath, Doc                    string
	Imports, TestImports, XTestImports, Deps []string
	GoFiles, TestGoFiles, XTestGoFiles       []string
}

// listPackages returns every package of the module, as go list sees it for the system goos.
func listPackages(t *testing.T, goos string) []listedPackage {
	t.Helper()
	// Turn off optimization profiles. With them, go list names some packages twice.
	cmd := exec.CommandContext(t.Context(), "go", "list",
		"-json=Name,ImportPath,Doc,GoFiles,TestGoFiles,XTestGoFiles,Imports,TestImports,XTestImports,Deps", "./...")
	cmd.Env = append(os.Environ(), "GOOS="+goos, "GOARCH=arm64", "CGO_ENABLED=0")
	var stderr bytes.Buffer
	cmd.Stderr = &stderr
	out, err := cmd.Output()
	if err != nil {
		t.Fatalf("go list for %s: %v\n%s", goos, err, stderr.Bytes())
	}
	var packages []listedPackage
	for dec := json.NewDecoder(bytes.NewReader(out)); ; {
		var p listedPackage
		if err := dec.Decode(&p); errors.Is(err, io.EOF) {
			break
		} else if err != nil {
			t.Fatalf("go list for %s: %v", goos, err)
		}
		p.path = strings.TrimPrefix(p.ImportPath, module+"/")
		packages = append(packages, p)
	}
	if len(packages) == 0 {
		t.Fatalf("go list for %s names no package", goos)
	}
	return packages
}

func isQUIC(importPath string) bool { return strings.HasPrefix(importPath, "github.com/quic-go/") }

// repositoryFiles returns the paths of the repository's files, with slashes. It includes new files, but not the ones that
// git ignores. Outside a checkout it returns all files that are not in hidden folders.
func repositoryFiles(t *testing.T) []string {
	t.Helper()
	if _, err := os.Stat(".git"); err == nil {
		out, err := exec.CommandContext(t.Context(), "git", "ls-files", "-z", "--cached", "--others", "--exclude-standard").Output()
		if err != nil {
			t.Fatalf("git ls-files: %v", err)
		}
		files := strings.Split(strings.TrimRight(string(out), "\x00"), "\x00")
		// git also lists files that were deleted, if they are still in its index.
		return slices.DeleteFunc(files, func(f string) bool { _, err := os.Lstat(f); return err != nil })
	}
	var files []string
	err := filepath.WalkDir(".", func(p string, d os.DirEntry, err error) error {
		switch {
		case err != nil:
			return err
		case p != "." && strings.HasPrefix(d.Name(), ".") && d.IsDir():
			return filepath.SkipDir
		case !d.IsDir():
			files = append(files, filepath.ToSlash(p))
		}
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
	return files
}
