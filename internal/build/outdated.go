package build

import (
	"cmp"
	"os"
	"path/filepath"
	"runtime/debug"
	"slices"
)

// felixInputs lists what Felix's broker and client are built from.
var felixInputs = append([]string{"broker"}, clientInputs...)

// UnbuiltChanges returns the files of Felix's broker and client that the checkout around the working directory has in another
// version than this program. It returns none outside a checkout.
func UnbuiltChanges() []string {
	exe, err := os.Executable()
	if err != nil || SourceRoot() == "" || startedByGoCommand(exe) {
		return nil
	}
	c, err := openCheckout("")
	if err != nil {
		return nil
	}
	info, _ := debug.ReadBuildInfo() // nil if there is none
	s, _ := stampOf(info)
	if values, ok := linkedValues(); ok {
		s = stamp{commit: values.commit, modified: values.dirty != "false"}
	}
	return c.unbuiltChanges(s, binary{exe: exe})
}

// unbuiltChanges compares the contents of files if b is a clean build of a commit that c has. Otherwise only their times can tell.
func (c checkout) unbuiltChanges(s stamp, b binary) []string {
	list := func(args ...string) ([]string, error) {
		out, err := c.git().Run(slices.Concat(args, []string{"-z", "--"}, felixInputs)...)
		return splitAtNul(out), err
	}
	files, err := list("diff", "--name-only", "--no-renames", cmp.Or(s.commit, "HEAD"))
	byContent := err == nil && s.commit != "" && !s.modified
	if !byContent {
		files, _ = list("ls-files") // none if git fails
	}
	untracked, _ := list("ls-files", "--others", "--exclude-standard")
	builtAt, err := b.upToDateAt()
	if err != nil {
		return nil
	}
	return slices.DeleteFunc(append(files, untracked...), func(file string) bool {
		if !slices.Contains(felixInputs, file) && !compiledFrom(felixInputs, file) {
			return true
		}
		st, err := os.Stat(filepath.Join(c.root, file))
		return !byContent && (err != nil || st.ModTime().Before(builtAt))
	})
}
