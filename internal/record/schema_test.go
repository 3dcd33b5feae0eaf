package record_test

import (
	"bytes"
	"io/fs"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/santhosh-tekuri/jsonschema/v6"

	"felix/internal/record/finding"
	"felix/internal/record/runrecord"
	"felix/internal/record/store"
	"felix/internal/testkit/racetest"
	"felix/internal/testkit/releasetest"
)

// validator returns a function that checks a line against the published schema.
func validator(t *testing.T) func(line []byte) error {
	t.Helper()
	c := jsonschema.NewCompiler()
	c.AssertFormat()
	schema, err := c.Compile(schemaFile)
	if err != nil {
		t.Fatal(err)
	}
	return func(line []byte) error {
		value, err := jsonschema.UnmarshalJSON(bytes.NewReader(line))
		if err != nil {
			t.Fatal(err)
		}
		return schema.Validate(value)
	}
}

func TestStoredRecordsFitTheSchema(t *testing.T) {
	validate := validator(t)
	dirs := []string{root + "results/reference", root + "internal/repo/testdata/rare", "store/testdata/frozen"}
	for _, commit := range releasetest.Commits(t) {
		dirs = append(dirs, releasetest.Unpack(t, commit))
	}
	for _, dir := range dirs {
		records := 0
		err := filepath.WalkDir(dir, func(file string, _ fs.DirEntry, err error) error {
			if !slices.Contains([]string{store.RecordsFile, "record.jsonl", "felix.run-1.jsonl"}, filepath.Base(file)) {
				return err
			}
			for line := range bytes.Lines(readFile(t, file)) {
				records++
				if err := validate(line); err != nil {
					t.Errorf("%s: %v\nA field that older records lack belongs in addedLater.", file, err)
					break
				}
			}
			return nil
		})
		if err != nil || records == 0 {
			t.Errorf("%s: %d records, %v", dir, records, err)
		}
		t.Logf("%s: %d records", dir, records)
	}
}

// A trial that leaves no result gets a record in which nearly everything is unknown.
func TestRecordWithoutResultsFitsTheSchema(t *testing.T) {
	r := &runrecord.Record{Schema: runrecord.Schema, Error: new("no result"), Counts: runrecord.Counts{ExpectedUnknown: true}}
	r.Case.CPUs, r.Latency.Kind = "broker=0", r.Case.LatencyKind()
	r.Invalidate(finding.CodeNoResult.Reason("no result"))
	line, err := r.Encode()
	if err == nil {
		err = validator(t)(line)
	}
	if err != nil {
		t.Error(err)
	}
}

func TestFreshRecordsFitTheSchema(t *testing.T) {
	racetest.Heavy(t)
	validate := validator(t)
	for _, flags := range []string{
		"--total 200 --warmup 20",
		"--total 200 --warmup 20 --reply",
		"--batch 64 --fanout 2 --total 6400 --warmup 64 --diagnose", // too short to be valid
		"--rate 200 --duration 500ms --warmup 20 --idle-conns 3 --churn 20",
	} {
		var stderr bytes.Buffer
		run := exec.CommandContext(t.Context(), racetest.Command(t, "latencydemo"), strings.Fields(flags+" --json -")...)
		run.Dir, run.Stderr = t.TempDir(), &stderr
		line, err := run.Output() // an invalid run has a record too
		if len(line) == 0 {
			t.Errorf("%s: no record: %v\n%s", flags, err, &stderr)
		} else if err := validate(line); err != nil {
			t.Errorf("%s: %v", flags, err)
		}
	}
}

func TestWrongRecordsDoNotFitTheSchema(t *testing.T) {
	validate := validator(t)
	sound := string(readFile(t, releasetest.Unpack(t, "85549ff")+"/record.jsonl"))
	if err := validate([]byte(sound)); err != nil {
		t.Fatal(err)
	}
	for _, tt := range []struct{ old, wrong, complaint string }{
		{`"felix.run/1"`, `"felix.run/2"`, "'/schema'"},
		{`"valid":true`, `"valid":"yes"`, "'/valid'"},
		{`"valid":true`, `"valid":null`, "'/valid'"},
		{`"valid":true,`, ``, "missing property 'valid'"},
		{`"valid":true`, `"valid":true,"vaild":true`, "'vaild' not allowed"},
		{`"started_at":"`, `"started_at":"on `, "'/started_at'"},
		{`"lost":0`, `"lost":0.5`, "'/counts/lost'"},
		{`"refused":{}`, `"refused":{"full":"3"}`, "'/counts/refused/full'"},
		{`"end_to_end":{"n":`, `"end_to_end":{"count":`, "'/latency/end_to_end'"},
		{`"code":"socket-buffer"`, `"code":"lead-limited"`, "'/findings/0/code'"},
		{`"blame":"machine"`, `"blame":"weather"`, "'/findings/0/blame'"},
	} {
		err := validate([]byte(strings.Replace(sound, tt.old, tt.wrong, 1)))
		if err == nil || !strings.Contains(err.Error(), tt.complaint) {
			t.Errorf("%s in place of %s: %v, want a complaint about %s", tt.wrong, tt.old, err, tt.complaint)
		}
	}
}
