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
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"io"
	"os"
	"runtime"
	"runtime/debug"
	"strings"
	"sync"
)

// modulePath is the module of this repository.
const modulePath = "felix"

// Source says where the commit and the digests come from.
type Source string

const (
	SourceLDFlags Source = "ldflags" // passed to the linker by a build script
	SourceStamp   Source = "stamp"   // written into the binary by the go command
	SourceGit     Source = "git"     // read from the checkout at run time
	SourceNone    Source = "none"    // the commit is unknown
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

	Go        string  `json:"go"`      // version of the toolchain
	QuicGo    *string `json:"quic_go"` // version of the QUIC library
	Race      bool    `json:"race"`
	Optimized bool    `json:"optimized"` // false if -gcflags had -N or -l
	PGO       bool    `json:"pgo"`       // compiled with a CPU profile
	Coverage  bool    `json:"coverage"`

	Warnings []string `json:"warnings,omitempty"`
}

// Protocol numbers what matrix and latencydemo expect of each other: flags, variables, and the lines that latencydemo prints for a
// parent. Raise it when matrix could drive the latencydemo of the last release only by measuring something else.
const Protocol = 1

// NameOnlyEnv spares latencydemo --version the cost of Identify, if matrix only asks for its protocol and its systems.
const NameOnlyEnv = "LATENCYDEMO_NAME_ONLY"

// Identify returns the identity of the running binary. It is not cheap: it hashes the binary (about
// 20 MB) and, if the build had no -ldflags, runs git in dir ("" is the working directory), with a
// timeout of 10 s per command.
func Identify(dir string) Identity {
	id := Identity{
		Source:    SourceNone,
		Go:        runtime.Version(),
		Race:      raceEnabled,
		Optimized: true,
	}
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
	id.fillCommit(dir, info)
	return id
}

// fillCommit sets the commit and the digests from the first available source. info may be nil.
func (id *Identity) fillCommit(dir string, info *debug.BuildInfo) {
	if values, ok := linkedValues(); ok {
		id.fillFromLDFlags(values)
		return
	}
	s, stamped := stampOf(info)
	if info != nil && info.Main.Path != "" && info.Main.Path != modulePath {
		id.warnUnknown(outsideModule(info.Main.Path, s))
		return
	}
	exe, err := os.Executable()
	if err != nil {
		id.warnUnknown(err)
		return
	}
	b := binary{compiledFrom: sourceFile(), exe: exe}
	if stamped {
		id.fillFromStamp(dir, s, b)
		return
	}
	id.fillFromGit(dir, b)
}

// outsideModule explains why a program of another module has no commit of ours. Its stamp, if any, is that module's.
func outsideModule(module string, s stamp) error {
	switch {
	case s.modified:
		module += " (its commit " + s.commit + ", with changes)"
	case s.commit != "":
		module += " (its commit " + s.commit + ")"
	}
	return fmt.Errorf("built as a part of module %s", module)
}

// fillFromGit takes the identity from the checkout that contains dir, but only if b is known to have
// been built from the files now in that checkout. A binary may be weeks older than the checkout.
func (id *Identity) fillFromGit(dir string, b binary) {
	c, err := openCheckout(dir)
	if err != nil {
		id.warnUnknown(fmt.Errorf("%w; %s", err, buildAdvice))
		return
	}
	if err := id.fillFromCheckout(c, b); err != nil {
		id.warnUnknown(err)
	}
}

// fillFromCheckout sets the commit and the digests to those of c. On error it sets nothing.
func (id *Identity) fillFromCheckout(c checkout, b binary) error {
	if err := c.checkSourceOf(b); err != nil {
		return err
	}
	commit, dirty, err := c.state()
	if err != nil {
		return err
	}
	d, err := c.currentDigests()
	if err != nil {
		return err
	}
	id.Source = SourceGit
	id.Commit = &commit
	id.Dirty = &dirty
	id.setDigests(d)
	return nil
}

func (id *Identity) setDigests(d digests) {
	id.TreeDigest = &d.tree
	id.BenchDigest = &d.bench
}

func (id *Identity) warn(text string) { id.Warnings = append(id.Warnings, text) }

// warnUnknown records why the commit could not be determined.
func (id *Identity) warnUnknown(reason error) { id.warn("identity unknown: " + reason.Error()) }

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
			id.QuicGo = new(versionOf(module))
		}
	}
}

// versionOf returns the version of a module, followed by its replacement if go.mod has one.
func versionOf(module *debug.Module) string {
	replacement := module.Replace
	if replacement == nil {
		return module.Version
	}
	return strings.TrimSpace(module.Version + " => " + replacement.Path + " " + replacement.Version)
}

// noVersion is what the go command writes for a module whose version it does not know.
const noVersion = "(devel)"

// folderOf describes the local folder from which a module was compiled, or returns "" for a versioned module. A module is
// local if go.mod replaces it with a folder or if it belongs to a workspace.
func folderOf(module *debug.Module) string {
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

// binarySHA256 returns the SHA-256 of the running binary.
func binarySHA256() (string, error) {
	name, err := os.Executable()
	if err != nil {
		return "", err
	}
	if runtime.GOOS == "linux" {
		name = "/proc/self/exe" // still the running program if a rebuild has replaced the file
	}
	if sum, known := strings.CutPrefix(os.Getenv(hashEnv), fileStamp(name)+" "); known {
		return sum, nil
	}
	return FileSHA256(name)
}

// hashEnv holds the fileStamp of a program and its SHA-256.
const hashEnv = "LATENCYDEMO_SHA256"

// HashVariable returns the entry of the environment that spares a program the hashing of its own file, which takes longer than its
// start. It has no effect on another file, or once that one has changed.
func HashVariable(file string) (string, error) {
	key := [2]string{file, fileStamp(file)}
	if entry, known := hashVariables.Load(key); known {
		return entry.(string), nil
	}
	sum, err := FileSHA256(file)
	if err != nil {
		return "", err
	}
	entry := hashEnv + "=" + key[1] + " " + sum
	hashVariables.Store(key, entry)
	return entry, nil
}

// hashVariables keeps the results of HashVariable by file and stamp. A session may replace its program by a link to an equal one.
var hashVariables sync.Map

// fileStamp returns the size of a file and the time of its last change.
func fileStamp(name string) string {
	info, err := os.Stat(name)
	if err != nil {
		return "unknown"
	}
	return fmt.Sprintf("%d@%d", info.Size(), info.ModTime().UnixNano())
}

// FileSHA256 returns the SHA-256 of a file, in hex.
func FileSHA256(name string) (string, error) {
	f, err := os.Open(name)
	if err != nil {
		return "", err
	}
	defer f.Close()
	h := sha256.New()
	if _, err := io.Copy(h, f); err != nil {
		return "", err
	}
	return hex.EncodeToString(h.Sum(nil)), nil
}
