package build

import (
	"encoding/hex"
	"strconv"
	"strings"
)

// The linker sets these variables from -ldflags "-X felix/internal/build.commit=...". See LDFlags.
var (
	commit      string
	dirty       string
	treeDigest  string
	benchDigest string
)

// LDFlags returns the value of -ldflags for a build of the checkout in dir ("" is the working directory). It fails if
// the identity is uncertain: without git, without a commit, or outside a checkout of this module.
func LDFlags(dir string) (string, error) {
	c, err := openCheckout(dir)
	if err != nil {
		return "", err
	}
	commit, dirty, err := c.state()
	if err != nil {
		return "", err
	}
	d, err := c.currentDigests()
	if err != nil {
		return "", err
	}
	const set = "-X " + modulePath + "/internal/build." // tells the linker to set a variable of this package
	return strings.Join([]string{
		set + "commit=" + commit,
		set + "dirty=" + strconv.FormatBool(dirty),
		set + "treeDigest=" + d.tree,
		set + "benchDigest=" + d.bench,
	}, " "), nil
}

// ldflagValues holds the values that -ldflags gave to the variables of this package.
type ldflagValues struct{ commit, dirty, treeDigest, benchDigest string }

// linkedValues returns the values that the linker has set. ok is false if it has set none.
func linkedValues() (values ldflagValues, ok bool) {
	values = ldflagValues{
		commit:      commit,
		dirty:       dirty,
		treeDigest:  treeDigest,
		benchDigest: benchDigest,
	}
	return values, values != ldflagValues{}
}

// fillFromLDFlags sets the commit and the digests. A malformed value stays nil, with a warning.
func (id *Identity) fillFromLDFlags(values ldflagValues) {
	id.Source = SourceLDFlags
	id.Commit = id.digestOrWarn("commit", values.commit)
	id.TreeDigest = id.digestOrWarn("treeDigest", values.treeDigest)
	id.BenchDigest = id.digestOrWarn("benchDigest", values.benchDigest)
	if dirty, err := strconv.ParseBool(values.dirty); err == nil {
		id.Dirty = &dirty
	} else {
		id.warn("-ldflags dirty=" + strconv.Quote(values.dirty) + " is neither true nor false")
	}
}

// digestOrWarn returns text if it is a SHA-1 or SHA-256 in hex. Otherwise it returns nil and adds a warning.
func (id *Identity) digestOrWarn(name, text string) *string {
	if !isDigest(text) {
		id.warn("-ldflags " + name + "=" + strconv.Quote(text) + " is not a digest")
		return nil
	}
	return &text
}

// isDigest reports whether text is a SHA-1 or SHA-256 in hex.
func isDigest(text string) bool {
	const sha1Size, sha256Size = 20, 32
	b, err := hex.DecodeString(text)
	return err == nil && (len(b) == sha1Size || len(b) == sha256Size)
}
