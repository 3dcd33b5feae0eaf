package engine

import (
	"testing"

	"github.com/google/go-cmp/cmp"

	"felix/internal/small/phrase"
)

// Both sides were cut at "system.…", just where they differed.
func TestSidesAreNotCutWhereTheyDiffer(t *testing.T) {
	const width, server = 60, "redis-server my.conf --port {port} --dir {dir}"
	for _, tt := range []struct {
		base, head string
		want       []string
	}{
		{"commit abc", "this checkout as it is", []string{"commit abc", "this checkout as it is"}},
		{"binary x", "binary x payload=1", []string{"binary x", "binary x payload=1"}},
		{server + " system.appendfsync=no", server + " system.appendfsync=always", []string{
			"redis-server my.conf --port {port… system.appendfsync=no", "redis-server my.conf --port {port… system.appendfsync=always",
		}},
		{server + " --appendfsync no, measured by binary x", server + " --appendfsync always, measured by binary x", []string{
			"redis-server my.conf --port {port} -… --appendfsync no, mea…", "redis-server my.conf --port {port} -… --appendfsync always,…",
		}},
	} {
		base, head := keepingDifference(tt.base, tt.head, width)
		if diff := cmp.Diff(tt.want, []string{phrase.Cut(base, width), phrase.Cut(head, width)}); diff != "" {
			t.Errorf("(-want +got):\n%s", diff)
		}
	}
}
