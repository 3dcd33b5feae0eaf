package cputime_test

import (
	"strings"
	"testing"

	"github.com/google/pprof/profile"

	"felix/internal/cputime"
)

func TestGroupOf(t *testing.T) {
	for _, tt := range stacks {
		if got := cputime.GroupOf(locations(tt.stack)); got != tt.want {
			t.Errorf("%s: GroupOf(%s) = %q, want %q", tt.why, tt.stack, got, tt.want)
		}
	}
	if got := cputime.GroupOf(nil); got != cputime.Other {
		t.Errorf("GroupOf(nil) = %q, want %q", got, cputime.Other)
	}
	seen := map[cputime.Group]bool{}
	for _, tt := range stacks {
		seen[tt.want] = true
	}
	for _, g := range cputime.Groups {
		if !seen[g] {
			t.Errorf("no stack of group %q", g)
		}
	}
}

// locations converts such a text to the stack of a sample.
func locations(stack string) []*profile.Location {
	var out []*profile.Location
	for location := range strings.SplitSeq(stack, ";") {
		l := &profile.Location{}
		for name := range strings.SplitSeq(location, ",") {
			l.Line = append(l.Line, profile.Line{Function: &profile.Function{Name: name}})
		}
		out = append(out, l)
	}
	return out
}
