// Package build identifies the code behind a benchmark result: the commit, the source tree, the packages that do the
// measuring, the binary and its compiler options.
//
// The commit is taken from the first available of three sources:
//
//  1. Values that a build script passed with -ldflags (see LDFlags).
//  2. The version control stamp that the go command embeds in the binary.
//  3. git at run time, but only if the binary is known to have been built from the files now in the checkout.
//
// Nothing is guessed: a value that is uncertain is left nil, with a warning.
package build

import (
	"encoding/hex"
	"os"
	"runtime"
	"runtime/debug"
	"strconv"
	"strings"
)

// modulePath is the module of this repository.
const modulePath = "felix"

// The linker sets these variables from -ldflags "-X felix/internal/build.commit=...". See LDFlags.
var (
	commit      string
	dirty       string
	treeDigest  string
	benchDigest string
)

// Source says where the commit and the digests come from.
type Source string

const (
	SourceLDFlags Source = "ldflags"
	SourceStamp   Source = "stamp" // written into the binary by the go command
	SourceGit     Source = "git"   // read from the checkout at run time
	SourceNone    Source = "none"
)

// Identity describes a build. It is stored as "build" in the JSON record of a measurement. Nil fields are unknown.
type Identity struct {
	Commit *string `json:"commit"`
	// Dirty reports whether the build had uncommitted changes. Changes in results/, which holds measurements rather
	// than code, count only if Source is SourceStamp.
	Dirty *bool `json:"dirty"`
	// TreeDigest is git's tree id of all files that git does not ignore, except results/. It distinguishes builds with
	// different uncommitted changes on top of one commit.
	TreeDigest *string `json:"tree_digest"`
	// BenchDigest is a SHA-256 of the packages that do the measuring. Two builds with equal digests measure with
	// identical code.
	BenchDigest  *string `json:"bench_digest"`
	BinarySHA256 *string `json:"binary_sha256"`
	Source       Source  `json:"source"`

	Go        string  `json:"go"`
	QuicGo    *string `json:"quic_go"`
	Race      bool    `json:"race"`
	Optimized bool    `json:"optimized"` // false if -gcflags had -N or -l
	PGO       bool    `json:"pgo"`       // compiled with a CPU profile (default.pgo)
	Coverage  bool    `json:"coverage"`

	Warnings []string `json:"warnings,omitempty"`
}

// Identify returns the identity of the running binary. It is not cheap: it hashes the binary (about 20 MB) and, if the
// build had no -ldflags, runs git in dir ("" is the working directory), with a timeout of 10 s per command.
func Identify(dir string) Identity {
	id := Identity{Source: SourceNone, Go: runtime.Version(), Race: raceEnabled, Optimized: true}
	info, ok := debug.ReadBuildInfo()
	if ok {
		id.fillFromBuildInfo(info)
	} else {
		id.warn("the binary holds no build information")
	}
	if sum, err := binarySHA256(); err != nil {
		id.warn("binary not hashed: " + err.Error())
	} else {
		id.BinarySHA256 = &sum
	}
	values := ldflagValues{commit: commit, dirty: dirty, treeDigest: treeDigest, benchDigest: benchDigest}
	if values != (ldflagValues{}) {
		id.fillFromLDFlags(values)
		return id
	}
	exe, err := os.Executable()
	if err != nil {
		id.warn("identity unknown: " + err.Error())
		return id
	}
	b := binary{compiledFrom: sourceFile(), exe: exe}
	if s, ok := stampOf(info); ok {
		id.fillFromStamp(dir, s, b)
	} else {
		id.fillFromGit(dir, b)
	}
	return id
}

func (id *Identity) warn(text string) { id.Warnings = append(id.Warnings, text) }

// fillFromBuildInfo sets the compiler options and the version of quic-go.
func (id *Identity) fillFromBuildInfo(info *debug.BuildInfo) {
	for _, s := range info.Settings {
		switch s.Key {
		case "-gcflags":
			id.Optimized = optimized(s.Value)
		case "-pgo":
			id.PGO = s.Value != "" && s.Value != "off"
		case "-cover":
			id.Coverage = s.Value == "true"
		case "-race":
			if s.Value == "true" {
				id.Race = true
			}
		case "-msan", "-asan":
			if s.Value == "true" {
				id.warn("built with " + s.Key)
			}
		}
	}
	for _, module := range info.Deps {
		if folder := folderOf(module); folder != "" {
			id.warn(module.Path + " was compiled from " + folder +
				": the commit describes that code only if this folder lies in the checkout")
		}
		if module.Path == "github.com/quic-go/quic-go" {
			version := module.Version
			if r := module.Replace; r != nil {
				version = strings.TrimSpace(version + " => " + r.Path + " " + r.Version)
			}
			id.QuicGo = &version
		}
	}
}

// folderOf describes the local folder from which a module was compiled, or returns "" for a versioned module. A module is
// local if go.mod replaces it with a folder or if it belongs to a workspace.
func folderOf(module *debug.Module) string {
	const noVersion = "(devel)" // what the go command writes in place of a version
	replacement := module.Replace
	switch {
	case replacement != nil && (replacement.Version == "" || replacement.Version == noVersion):
		return "the folder " + replacement.Path
	case replacement == nil && module.Version == noVersion:
		return "a folder of the workspace"
	}
	return ""
}

// optimized reports whether gcflags leave both optimisation (disabled by -N) and inlining (disabled by -l) on.
func optimized(gcflags string) bool {
	for _, f := range strings.Fields(gcflags) {
		// The first flag can follow a pattern of packages, as in all=-N.
		if _, flag, ok := strings.Cut(f, "="); ok && !strings.HasPrefix(f, "-") {
			f = flag
		}
		switch strings.Trim(f, `'"`) {
		case "-N", "-l", "--N", "--l", "-N=1", "-N=true":
			return false
		}
	}
	return true
}

// ldflagValues holds the values that -ldflags gave to the variables of this package.
type ldflagValues struct{ commit, dirty, treeDigest, benchDigest string }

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
