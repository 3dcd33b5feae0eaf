//go:build unix

package repo_test

import (
	"encoding/json"
	"flag"
	"go/types"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"golang.org/x/tools/go/packages"

	"felix/internal/testkit/racetest"
	"felix/internal/testkit/releasetest"
)

// publicPackages are the packages that the manual shows.
var publicPackages = []string{
	"./broker", "./broker/service", "./client", "./client/endpoint",
	"./latencydemo/bench", "./latencydemo/driver", "./latencydemo/driver/drivertest",
}

// The old source is in a new directory each time, so no cache has it. It compiles faster without optimization.
var oldBuildFlags = []string{"-buildvcs=false", "-ldflags=-s -w", "-gcflags=felix/...=-N -l -dwarf=false"}

// releasedNames are the names of one release. They are stored, because it takes minutes to compile the release with its libraries.
type releasedNames struct {
	Release  string
	Typed    []string
	Exported map[string]string
}

const namesFile = "internal/repo/testdata/last_release_names.json"

var updateNames = flag.Bool("update-names", false, "write "+namesFile+" anew")

func storedNames(t *testing.T) (names releasedNames) {
	t.Helper()
	if err := json.Unmarshal(readFile(t, namesFile), &names); err != nil {
		t.Fatal(err)
	}
	if names.Release != releasetest.Last {
		t.Fatalf("the stored names are those of %s: run\n%s", names.Release,
			"TEST_ALL=1 TEST_STEP=sessions go test ./internal/repo -run TestStoredNamesAreTheReleases -update-names")
	}
	return names
}

func TestStoredNamesAreTheReleases(t *testing.T) {
	racetest.Only(t, racetest.Sessions)
	old, bin := releasetest.LastSource(t), t.TempDir()
	build := slices.Concat([]string{"-C", old, "build", "-o", bin}, oldBuildFlags,
		[]string{"./latencydemo", "./matrix", "./analysis", "./broker/brokerd"})
	if out, err := exec.CommandContext(t.Context(), "go", build...).CombinedOutput(); err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	want := releasedNames{releasetest.Last, typedNames(t, old, bin), exportedNames(t, old, oldBuildFlags)}
	if *updateNames {
		text, _ := json.MarshalIndent(want, "", "\t") // strings cannot fail
		if err := os.WriteFile(namesFile, append(text, '\n'), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	if diff := cmp.Diff(want, storedNames(t)); diff != "" {
		t.Errorf("(-release +stored):\n%s", diff)
	}
}

// The names of the last release stay. A name of Go may go or change if CHANGELOG.md has it in an upgrade step.
func TestLastReleaseKeepsItsNames(t *testing.T) {
	racetest.Heavy(t)
	t.Parallel()
	before, typed, exported := storedNames(t), typedNames(t, ".", builtPrograms(t)), exportedNames(t, ".", nil)
	if len(before.Typed) < 100 || len(before.Exported) < 100 {
		t.Fatalf("found only %d names to type, and %d names of Go", len(before.Typed), len(before.Exported))
	}
	for _, name := range before.Typed {
		if !slices.Contains(typed, name) && !isHiddenFlag(t, name) {
			t.Errorf("%s is gone", name)
		}
	}
	changelog := string(readFile(t, "CHANGELOG.md"))
	for name, was := range before.Exported {
		owner := strings.Join(strings.Split(name, ".")[:2], ".")
		_, ownerStays := exported[owner]
		hasStep := strings.Contains(changelog, "`"+name+"`") || !ownerStays && strings.Contains(changelog, "`"+owner+"`")
		if exported[name] != was && !hasStep {
			t.Errorf("%s is %q, and was %q", name, exported[name], was)
		}
	}
}

// ourType matches the name of one of our types. It may be an internal one behind an alias, which may move or be renamed.
var ourType = regexp.MustCompile(`felix/[\w/]+\.\w+`)

// exportedNames describes each exported name, field and method of the publicPackages of a checkout, such as broker.Config.Streams.
func exportedNames(t *testing.T, checkout string, buildFlags []string) map[string]string {
	t.Helper()
	config := packages.Config{Context: t.Context(), Dir: checkout, BuildFlags: buildFlags, Mode: packages.NeedName | packages.NeedTypes}
	list, err := packages.Load(&config, publicPackages...)
	if err != nil || packages.PrintErrors(list) > 0 {
		t.Fatalf("the packages of %s do not load: %v", checkout, err)
	}
	names := map[string]string{}
	var add func(owner string, o types.Object)
	add = func(owner string, o types.Object) {
		if !o.Exported() {
			return
		}
		name := owner + "." + o.Name()
		if _, isType := o.(*types.TypeName); !isType {
			names[name] = describeType(o.Type())
			return
		}
		for m := range types.NewMethodSet(types.NewPointer(o.Type())).Methods() {
			add(name, m.Obj())
		}
		switch u := o.Type().Underlying().(type) {
		case *types.Struct:
			names[name] = "struct"
			for _, f := range fieldsOf(u) {
				add(name, f)
			}
		case *types.Interface:
			names[name] = "interface of"
			for m := range u.Methods() {
				names[name] += " " + m.Name() // one more would break the user's implementations
				add(name, m)
			}
		default:
			names[name] = describeType(u)
		}
	}
	for _, p := range list {
		for _, name := range p.Types.Scope().Names() {
			add(p.Name, p.Types.Scope().Lookup(name))
		}
	}
	return names
}

// fieldsOf returns the fields of s, after those that it gets from embedded structs.
func fieldsOf(s *types.Struct) (fields []*types.Var) {
	for f := range s.Fields() {
		if embedded, ok := f.Type().Underlying().(*types.Struct); ok && f.Embedded() {
			fields = append(fields, fieldsOf(embedded)...)
		}
	}
	return slices.AppendSeq(fields, s.Fields())
}

// describeType writes a type without the names of its parameters, and with _ for our types.
func describeType(t types.Type) string {
	f, isFunc := t.(*types.Signature)
	if !isFunc {
		return ourType.ReplaceAllString(t.String(), "_")
	}
	list := func(vars *types.Tuple) string {
		var texts []string
		for v := range vars.Variables() {
			texts = append(texts, describeType(v.Type()))
		}
		return strings.Join(texts, ", ")
	}
	params := list(f.Params())
	if f.Variadic() {
		params += "..."
	}
	return "func(" + params + ") (" + list(f.Results()) + ")"
}

var (
	flagInHelp     = regexp.MustCompile(`(?m)^ +(?:(-\w), )?(--[a-z][\w-]*)`)
	settingInDocs  = regexp.MustCompile("(?m)^## (\\w+)$|^\\| `(\\w+)` \\| `(\\w+)` \\|")
	settingInError = regexp.MustCompile(`want one of ([\w, ]+)`)
)

// typedNames returns the names that users type: subcommands, flags, settings with their variables, profiles and grids. bin
// holds the commands of the checkout.
func typedNames(t *testing.T, checkout, bin string) []string {
	var names []string
	addFlags := func(command ...string) (help string) {
		for _, helpFlag := range []string{"--help", "--help-all"} {
			if stdout, stderr, code := runProgram(t, bin, "", append(command, helpFlag)...); code == 0 {
				help += stdout + stderr
			}
		}
		name := strings.Join(command, " ")
		if help != "" {
			names = append(names, "command "+name)
		}
		for _, m := range flagInHelp.FindAllStringSubmatch(help, -1) {
			for _, f := range strings.Fields(m[1] + " " + m[2]) {
				names = append(names, "flag "+name+" "+f)
			}
		}
		return help
	}
	for _, command := range []string{"latencydemo", "matrix", "analysis", "brokerd"} {
		help := addFlags(command)
		var subcommands []string
		for _, m := range regexp.MustCompile(`(?m)^(?:usage:)? +`+command+` ([a-z]+)\b`).FindAllStringSubmatch(help, -1) {
			if !slices.Contains(subcommands, m[1]) {
				subcommands = append(subcommands, m[1])
				addFlags(command, m[1])
			}
		}
		if m := regexp.MustCompile(`(?m)^profiles: (.*)`).FindStringSubmatch(help); m != nil {
			for profile := range strings.SplitSeq(m[1], ", ") {
				names = append(names, "profile "+profile)
			}
		}
		if m := regexp.MustCompile(`(?m)^ +--system felix\|(\S+)`).FindStringSubmatch(help); m != nil {
			for system := range strings.SplitSeq(m[1], "|") {
				_, stderr, _ := runProgram(t, bin, "", command, "--system", system, "--system-set", "none=1", "--dry-run")
				m := settingInError.FindStringSubmatch(stderr)
				if m == nil {
					t.Fatalf("--system %s does not list its settings: %s", system, stderr)
				}
				for key := range strings.SplitSeq(m[1], ", ") {
					names = append(names, "setting "+system+"."+key)
				}
			}
		}
	}
	// A test of internal/felix/settings keeps this page equal to the settings.
	var section string
	for _, m := range settingInDocs.FindAllStringSubmatch(string(readFile(t, checkout, "docs/reference/configuration.md")), -1) {
		if m[1] != "" {
			section = strings.ToLower(m[1])
		} else {
			names = append(names, "setting "+section+"."+m[2], "variable "+m[3]+" "+section+"."+m[2])
		}
	}
	for _, file := range yamlFiles(t, filepath.Join(checkout, "presets")) {
		names = append(names, "preset "+strings.TrimSuffix(file, ".yml"))
	}
	slices.Sort(names)
	return slices.Compact(names)
}

// isHiddenFlag reports whether name is that of a flag which its command accepts, but leaves out of the help.
func isHiddenFlag(t *testing.T, name string) bool {
	words := strings.Fields(name)
	if words[0] != "flag" {
		return false
	}
	if words[1] == "matrix" && len(words) == 3 { // its overview lists the flags of run
		words = slices.Insert(words, 2, "run")
	}
	value := "1"
	if words[len(words)-1] == "--slo" {
		value = "p99=5ms"
	}
	_, _, code := runProgram(t, builtPrograms(t), "", append(words[1:], value, "--help")...)
	return code == 0
}
