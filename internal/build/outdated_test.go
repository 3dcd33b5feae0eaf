package build

import (
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"
)

func TestUnbuiltChanges(t *testing.T) {
	t.Parallel()
	const queue, changed = "broker/queue.go", "package broker\n\nvar x int\n"
	for _, tt := range []struct {
		name          string
		change        func(r repo)
		clean, others []string // for a clean build of the commit, and for one with changes or without a known commit
	}{
		{"nothing", func(repo) {}, nil, nil},
		{"a test", func(r repo) { r.write("broker/queue_test.go", changed) }, nil, nil},
		{"the bench", func(r repo) { r.write("latencydemo/more.go", changed) }, nil, nil},
		{"an edit", func(r repo) { r.write(queue, changed) }, []string{queue}, []string{queue}},
		{"a commit", func(r repo) { r.write(queue, changed); r.commit() }, []string{queue}, []string{queue}},
		{"a new file", func(r repo) { r.write("client/new.go", changed) }, []string{"client/new.go"}, []string{"client/new.go"}},
		{"saved unchanged", func(r repo) { r.write(queue, "package broker\n") }, nil, []string{queue}},
	} {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()
			r := newRepo(t)
			r.write(queue, "package broker\n")
			commit, longAgo := r.commit(), time.Now().Add(-time.Hour)
			for _, file := range []string{queue, "go.mod"} {
				if err := os.Chtimes(filepath.Join(r.dir, file), longAgo, longAgo); err != nil {
					t.Fatal(err)
				}
			}
			b := binary{exe: r.binaryOf(longAgo.Add(time.Minute))}
			tt.change(r)
			for s, want := range map[stamp][]string{
				{commit: commit}: tt.clean, {commit: commit, modified: true}: tt.others, {commit: "0123456789abcdef"}: tt.others, {}: tt.others,
			} {
				if diff := cmp.Diff(want, checkout{root: r.dir}.unbuiltChanges(s, b), cmpopts.EquateEmpty()); diff != "" {
					t.Errorf("%+v: %s", s, diff)
				}
			}
		})
	}
}
