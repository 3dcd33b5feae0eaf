package options

import (
	"slices"
	"strings"
	"testing"
	"unicode/utf8"

	"github.com/spf13/pflag"
)

// Every flag has one line in the help, and the line fits a terminal.
func TestFlagsInHelp(t *testing.T) {
	var grouped []string
	for _, g := range flagGroups {
		grouped = append(grouped, g.names...)
	}
	var want []string
	newFlags(&Options{}).VisitAll(func(f *pflag.Flag) {
		if !f.Hidden {
			want = append(want, f.Name)
		}
	})
	slices.Sort(grouped)
	slices.Sort(want)
	if !slices.Equal(grouped, want) {
		t.Errorf("flags in flagGroups:\n%q\nflags that are not hidden:\n%q", grouped, want)
	}
	for _, all := range []bool{false, true} {
		for line := range strings.Lines(HelpPage(all)) {
			if n := utf8.RuneCountInString(strings.TrimSuffix(line, "\n")); n > 100 {
				t.Errorf("%d columns, want at most 100: %s", n, line)
			}
		}
	}
}
