//go:build unix

package repo_test

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"gopkg.in/yaml.v3"

	"felix/internal/judge/claim"
	"felix/internal/judge/gate"
	"felix/internal/plan/deployment"
	"felix/internal/record/runrecord"
	"felix/internal/record/store"
	"felix/internal/testkit/racetest"
	"felix/internal/testkit/releasetest"
)

// releases are those that brought a format, or a new version of one. Each has an archive with examples of the formats of its time.
var releases = []struct {
	commit  string
	formats []string
}{
	{"741da2b", []string{"record.jsonl", "run/session.json", "aa/ab.json", "aa/noise-floor.yml", "grid.yml", "gate.yml"}},
	{"08e7ace", []string{"claim.json", "run/calibration.json", "capacity/capacity.json", "bisection/bisect.json"}},
	{"ee3ae07", []string{"targets/built.yml", "server-gate.yml", "server/ab.json", "stored/records.jsonl"}},
	{"5c6593f", []string{"sweep/ab.json", "run/runs/*/traces.jsonl.gz"}},
	{"85549ff", []string{"ranking/ab.json", "ranking/verdict.json", "ranking-capacity/ab.json"}},
	{"7e64a0e", []string{"kinds/records.jsonl", "limited/session.json", "guarded-gate.yml", "guarded/ab.json"}},
	{"bcf41ff", []string{"position.json", "remains/*.jsonl", "targets/path.yml", "path/records.jsonl", "redis-streams/records.jsonl"}},
	{"a0c276f", []string{"guarded/explanation.json", "guarded/further.jsonl", "guarded/profiled.jsonl"}},
	{"44c2ded", []string{"killed/runs/*/unfinished/so-far.jsonl", "steps/records.jsonl"}},
	{"c3eb631", []string{"outage/records.jsonl", "outage/runs/*/outages.jsonl"}},
	{"63a4e51", []string{"presets/investigate/suspects.yml"}},
}

// rareRecords holds records of releases without an archive. They have fields that no record in an archive has.
const rareRecords = "internal/repo/testdata/rare"

func forEachRelease(t *testing.T, test func(t *testing.T, dir string)) {
	for _, r := range releases {
		t.Run(r.commit, func(t *testing.T) { test(t, releasetest.Unpack(t, r.commit)) })
	}
}

func readFile(t *testing.T, path ...string) []byte {
	t.Helper()
	text, err := os.ReadFile(filepath.Join(path...))
	if err != nil {
		t.Fatal(err)
	}
	return text
}

// Every stored release must be checked, and must have an example of each format that it brought.
func TestReleasesAreComplete(t *testing.T) {
	if stored := releasetest.Commits(t); len(stored) != len(releases) {
		t.Errorf("%v are stored, and releases has %d rows", stored, len(releases))
	}
	for _, r := range releases {
		if len(r.formats) == 0 {
			t.Errorf("%s brought no format, and needs no archive", r.commit)
		}
		dir := releasetest.Unpack(t, r.commit)
		for _, file := range r.formats {
			if found, _ := filepath.Glob(filepath.Join(dir, file)); len(found) == 0 {
				t.Errorf("%s has no %s", r.commit, file)
			}
		}
	}
}

// yamlFiles returns the YAML files below dir, relative to dir.
func yamlFiles(t *testing.T, dir string) (files []string) {
	t.Helper()
	err := fs.WalkDir(os.DirFS(dir), ".", func(file string, _ fs.DirEntry, err error) error {
		if filepath.Ext(file) == ".yml" {
			files = append(files, file)
		}
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	return files
}

// TestReleasedDataIsReadWhole reads every stored document and writes it again. No value may get lost or change on the way.
// The tests of matrix do that for bisect.json, and those of client for position.json.
func TestReleasedDataIsReadWhole(t *testing.T) {
	racetest.Heavy(t)
	t.Parallel()
	readWhole := func(t *testing.T, dir string) {
		err := filepath.WalkDir(dir, func(file string, _ fs.DirEntry, err error) error {
			if err != nil {
				return err
			}
			check := func(stored []byte, read any, err error) {
				if err != nil {
					t.Errorf("%s: %v", file, err)
				} else if lost := lostValues(t, stored, read); len(lost) > 0 {
					t.Errorf("%s: lost or changed: %q", file, lost)
				}
			}
			session := func() *store.Session {
				s, err := store.ReadSession(filepath.Dir(file))
				if err != nil {
					t.Fatal(err)
				}
				return s
			}
			switch filepath.Base(file) {
			case "record.jsonl", "records.jsonl", "so-far.jsonl", "further.jsonl", "profiled.jsonl":
				for line := range bytes.Lines(readFile(t, file)) {
					r, err := runrecord.Parse(line)
					check(line, r, err)
				}
			case runrecord.OutagesFile:
				for line := range bytes.Lines(readFile(t, file)) {
					var o runrecord.Outage
					err := json.Unmarshal(line, &o)
					check(line, o, err)
				}
			case "traces.jsonl.gz", "connections.jsonl.gz":
				checkCompressed(t, file)
			case "session.json":
				check(readFile(t, file), session(), nil)
			case "ab.json":
				x, err := gate.ReadExperiment(filepath.Dir(file))
				check(readFile(t, file), x, err)
			case "claim.json":
				c, err := claim.Read(file)
				check(readFile(t, file), c, err)
			case "calibration.json":
				c, err := store.ReadCalibration(session())
				check(readFile(t, file), c, err)
			case "capacity.json":
				c, err := store.ReadCapacity(session())
				check(readFile(t, file), c, err)
			}
			return nil
		})
		if err != nil {
			t.Fatal(err)
		}
	}
	forEachRelease(t, readWhole)
	readWhole(t, rareRecords)
}

// checkCompressed opens a compressed file of a run by its plain name, and reads every line.
func checkCompressed(t *testing.T, file string) {
	t.Helper()
	plain, err := store.OpenFile(os.DirFS(filepath.Dir(file)), strings.TrimSuffix(filepath.Base(file), ".gz"))
	if err != nil {
		t.Fatal(err)
	}
	defer plain.Close()
	text, err := io.ReadAll(plain)
	if err != nil || len(text) == 0 {
		t.Errorf("%s: %d bytes, error %v", file, len(text), err)
	}
	for line := range bytes.Lines(text) {
		if !json.Valid(line) {
			t.Errorf("%s: not JSON: %q", file, line)
		}
	}
}

// lostValues returns the paths of the values in the JSON text stored that the JSON encoding of read lacks or changes.
func lostValues(t *testing.T, stored []byte, read any) (lost []string) {
	t.Helper()
	written, err := json.Marshal(read)
	if err != nil {
		t.Fatal(err)
	}
	var before, after any
	if err := json.Unmarshal(stored, &before); err != nil {
		t.Fatal(err)
	}
	if err := json.Unmarshal(written, &after); err != nil {
		t.Fatal(err)
	}
	var compare func(path string, before, after any)
	compare = func(path string, before, after any) {
		switch before := before.(type) {
		case nil:
		case map[string]any:
			fields, _ := after.(map[string]any)
			for name, value := range before {
				compare(path+"."+name, value, fields[name])
			}
		case []any:
			if elements, _ := after.([]any); len(elements) != len(before) {
				lost = append(lost, path)
			} else {
				for i := range before {
					compare(fmt.Sprintf("%s[%d]", path, i), before[i], elements[i])
				}
			}
		default:
			if before != after {
				lost = append(lost, path)
			}
		}
	}
	compare("", before, after)
	slices.Sort(lost)
	return lost
}

func TestLostValues(t *testing.T) {
	stored := `{"kept": 1, "null": null, "gone": 0, "changed": "a", "list": [{"gone": true}], "short": [1]}`
	read := map[string]any{"kept": 1, "new": 2, "changed": "b", "list": []any{map[string]any{}}, "short": []int{}}
	want := []string{".changed", ".gone", ".list[0].gone", ".short"}
	if got := lostValues(t, []byte(stored), read); !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

// isGrid reports whether a file of presets/ is a grid.
func isGrid(file string) bool {
	return !slices.Contains([]string{"gate.yml", "thorough.yml", "history.yml", "publishers.yml"}, file)
}

// TestReleasedDataOpens gives the stored examples to the commands. The readers of grids and gates refuse unknown keys.
func TestReleasedDataOpens(t *testing.T) {
	racetest.Heavy(t)
	t.Parallel()
	bin := builtPrograms(t)
	// A plan starts a process for each case, and most files are the same in several releases, so each content is planned once.
	// TestLintGrids in presets/ plans the grids of today.
	planned := map[string]bool{}
	for _, file := range yamlFiles(t, "presets") {
		if isGrid(file) {
			planned[string(readFile(t, "presets", file))] = true
		}
	}
	forEachRelease(t, func(t *testing.T, dir string) {
		sameVerdict := func(session string) int {
			if _, err := os.Stat(filepath.Join(dir, session)); err != nil {
				return 0
			}
			if session == "server" && strings.HasSuffix(t.Name(), "/ee3ae07") {
				return 3 // its release has passed an excess of slow trials, which today's rules leave open
			}
			var verdict struct {
				Outcome string
				Gates   []struct{ Outcome string } // of matrix aa
			}
			if err := json.Unmarshal(readFile(t, dir, session, "verdict.json"), &verdict); err != nil {
				t.Fatal(err)
			}
			if len(verdict.Gates) > 0 {
				verdict.Outcome = verdict.Gates[0].Outcome
			}
			return map[string]int{"pass": 0, "fail": 1, "inconclusive": 3}[verdict.Outcome]
		}
		type use struct {
			needs, command, want string
			code                 int
		}
		uses := []use{
			{"run", "analysis table --session run", "1024", 0},
			{"run", "analysis report run --out report.html", "report.html", 0},
			{"run", "matrix sessions show run", "2 valid", 0},
			{"run", "matrix run --resume --session-dir run --dry-run", "payload=1024", 0},
			{"aa", "analysis gate aa", "after 6 pairs", sameVerdict("aa")},
			{"aa", "analysis gate aa --format json", `"n": 6`, sameVerdict("aa")},
			{"grid.yml", "matrix run --grid grid.yml --dry-run", "payload=1024", 0},
			{"gate.yml", "matrix aa --gate gate.yml --dry-run", "payload=256", 0},
			{"aa", "matrix ab --head-set batch=2 --noise-floor aa/noise-floor.yml --dry-run", "pairs", 0},
			{"presets/gate.yml", "matrix aa --gate presets/gate.yml --dry-run", "pairs", 0},
			{"claim.json", "matrix reproduce claim.json --dry-run", "payload=256", 0},
			{"capacity", "analysis report capacity --out capacity.html", "capacity.html", 0},
			{"server", "analysis gate server", "pairs", sameVerdict("server")},
			{"server", "analysis report server --out server.html", "server.html", 0},
			{"server-gate.yml", "matrix aa --gate server-gate.yml --dry-run", "payload=256", 0},
			{"targets", "matrix run --grid server-grid.yml --target targets/built.yml --dry-run", "system=nats", 0},
			{"stored", "analysis table --session stored", "backlog", 0},
			{"stored", "analysis report stored --out stored.html", "stored.html", 0},
			{"sweep", "analysis gate sweep", "commits", sameVerdict("sweep")},
			{"sweep", "analysis report sweep --out sweep.html", "sweep.html", 0},
			{"ranking", "analysis gate ranking", "jetstream", 0},
			{"ranking", "analysis report ranking --out ranking.html", "ranking.html", 0},
			{"ranking-capacity", "analysis gate ranking-capacity", "capacity", 0},
			{"kinds", "analysis table --session kinds", "reply", 0},
			{"kinds", "analysis report kinds --out kinds.html", "kinds.html", 0},
			{"limited", "analysis table --session limited", "p75", 0},
			{"guarded", "analysis gate guarded", "pairs", sameVerdict("guarded")},
			{"guarded/explanation.json", "analysis explain guarded", "payload=256", 0},
			{"guarded-gate.yml", "matrix aa --gate guarded-gate.yml --dry-run", "payload=256", 0},
			{"path", "analysis table --session path", "p50", 0},
			{"path", "analysis report path --out path.html", "path.html", 0},
			{"redis-streams", "analysis table --session redis-streams", "redis-streams", 0},
			{"redis-streams", "analysis report redis-streams --out redis-streams.html", "redis-streams.html", 0},
			{"killed", "analysis explain killed", "so far", 0},
			{"killed", "analysis report killed --out killed.html", "killed.html", 0},
			{"steps", "analysis report steps --out steps.html", "steps.html", 0},
			{"outage", "analysis explain outage", "outage", 0},
			{"outage", "analysis report outage --out outage.html", "outage.html", 0},
			{"presets/thorough.yml", "matrix aa --gate presets/thorough.yml --dry-run", "pairs", 0},
			{"presets/history.yml", "matrix aa --gate presets/history.yml --dry-run", "pairs", 0},
		}
		for _, file := range yamlFiles(t, filepath.Join(dir, "presets")) {
			if isGrid(file) {
				line := "\ncases  "
				if filepath.Base(file) == "suspects.yml" { // an investigation has one case
					line = "\nsuspects  "
				}
				uses = append(uses, use{"presets/" + file, "matrix run --dry-run --grid presets/" + file, line, 0})
			}
		}
		for _, u := range uses {
			if _, err := os.Stat(filepath.Join(dir, u.needs)); err != nil {
				continue // a format of another release; see TestReleasesAreComplete
			}
			if filepath.Ext(u.needs) == ".yml" {
				content := string(readFile(t, dir, u.needs))
				if planned[content] {
					continue
				}
				planned[content] = true
			}
			stdout, stderr, code := runProgram(t, bin, dir, strings.Fields(u.command)...)
			if code != u.code || !strings.Contains(stdout+stderr, u.want) {
				t.Errorf("%s: exit code %d, want %d and %q\n%s%s", u.command, code, u.code, u.want, stdout, stderr)
			}
		}
	})
}

// Every value in a target file of a release must reach the flags of a trial.
func TestReleasedTargets(t *testing.T) {
	for _, file := range releasetest.Glob(t, "targets/*.yml") {
		target, err := deployment.Target{File: file}.Load([]string{"PASSWORD=an-example"})
		if err != nil {
			t.Errorf("%s: %v", file, err)
			continue
		}
		var keys map[string]any
		if err := yaml.Unmarshal(readFile(t, file), &keys); err != nil {
			t.Fatal(err)
		}
		flags := strings.Join(append(target.Args(), target.Build, target.System, fmt.Sprint(target.SystemSet)), " ")
		var check func(value any)
		check = func(value any) {
			switch value := value.(type) {
			case []any:
				for _, v := range value {
					check(v)
				}
			case map[string]any:
				for _, v := range value {
					check(v)
				}
			default:
				if want := strings.ReplaceAll(fmt.Sprint(value), "${PASSWORD}", "an-example"); !strings.Contains(flags, want) {
					t.Errorf("%s: %q is not in %s", file, want, flags)
				}
			}
		}
		check(keys)
	}
}
