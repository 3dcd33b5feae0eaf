package builds

import (
	"context"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"time"
)

// CacheEnv names the directory that keeps the programs built from commits, or is "off". The default is felix-bench/builds
// in the user's cache directory.
const CacheEnv = "MATRIX_BUILD_CACHE"

// cacheVersion is part of every key. A program that was kept without it may have been built from a sparse tree.
const cacheVersion = 2

// maxCacheBytes holds the programs of about twenty commits.
const maxCacheBytes = 1 << 30

// cache keeps built programs, each in a file named by the hash of all that went into it. Concurrent runs need no lock: a
// file appears whole, by renaming, and stays readable for whoever has it open when it is removed.
//
// The servers of Repo are not kept, because nobody can tell what a shell command reads.
type cache struct {
	dir      string
	maxBytes int64
	inputs   string // what all builds of this source tree have in common
}

// openCache returns the cache for the builds of the tree in root, or nil if it is off or the build reads files that no key
// covers. source identifies the tree, and env is the environment of the go command.
func openCache(ctx context.Context, source, root string, env []string) *cache {
	dir := os.Getenv(CacheEnv)
	if dir == "" {
		user, err := os.UserCacheDir()
		if err != nil {
			return nil
		}
		dir = filepath.Join(user, "felix-bench", "builds")
	}
	if dir == "off" {
		return nil
	}
	cmd := exec.CommandContext(ctx, "go", "env", "-json")
	cmd.Dir, cmd.Env = root, env
	out, err := cmd.Output()
	var settings map[string]string // the toolchain, the platform, GOFLAGS, the C compiler and its flags
	if err != nil || json.Unmarshal(out, &settings) != nil {
		return nil
	}
	goMod, err := os.ReadFile(filepath.Join(root, "go.mod"))
	if err != nil || outsideModule.Match(goMod) || outsideFlag.MatchString(settings["GOFLAGS"]) {
		return nil
	}
	delete(settings, "GOMOD") // these two name temporary directories
	delete(settings, "GOGCCFLAGS")
	return &cache{dir: dir, maxBytes: maxCacheBytes, inputs: fmt.Sprintf("%d %s %q", cacheVersion, source, settings)}
}

// Ways in which a build reads files outside its commit.
var (
	outsideModule = regexp.MustCompile(`=>\s*"?(/|\.\.)`)
	outsideFlag   = regexp.MustCompile(`-(overlay|modfile|toolexec)=|-pgo=\S*[./]`)
)

// entryName matches the files of the cache, whole or being written. The directory may hold others, which are left alone.
var entryName = regexp.MustCompile(`^build-[0-9a-f]{64}`)

// entry returns the file for the program that the go command builds with args.
func (c *cache) entry(args []string) string {
	return filepath.Join(c.dir, fmt.Sprintf("build-%x", sha256.Sum256(fmt.Appendf(nil, "%s %q", c.inputs, args))))
}

// get copies the program built with args to the file to, and reports whether the cache had it.
func (c *cache) get(args []string, to string) bool {
	entry := c.entry(args)
	if copyBinary(entry, to) != nil {
		_ = os.Remove(to) // go build refuses to overwrite half a program
		return false
	}
	_ = os.Chtimes(entry, time.Time{}, time.Now()) // it only decides what is removed first
	return true
}

// put keeps the program in the file from, which was built with args.
func (c *cache) put(args []string, from string) error {
	src, err := os.Open(from)
	if err != nil {
		return err
	}
	defer src.Close()
	if err := os.MkdirAll(c.dir, 0o700); err != nil {
		return err
	}
	entry := c.entry(args)
	tmp, err := os.CreateTemp(c.dir, filepath.Base(entry)+".*")
	if err != nil {
		return err
	}
	defer func() { _ = os.Remove(tmp.Name()) }() // gone already, unless there is an error
	_, err = io.Copy(tmp, src)
	if err := errors.Join(err, tmp.Chmod(0o755), tmp.Sync(), tmp.Close()); err != nil {
		return err
	}
	if err := os.Rename(tmp.Name(), entry); err != nil {
		return err
	}
	c.trim()
	return nil
}

// trim removes the programs that were used longest ago, until the rest fit. It ignores errors, because another run may be
// removing the same files.
func (c *cache) trim() {
	entries, _ := os.ReadDir(c.dir)
	var files []fs.FileInfo
	for _, e := range entries {
		if info, err := e.Info(); err == nil && entryName.MatchString(e.Name()) {
			files = append(files, info)
		}
	}
	slices.SortFunc(files, func(a, b fs.FileInfo) int { return b.ModTime().Compare(a.ModTime()) })
	var total int64
	for _, f := range files {
		if total += f.Size(); total > c.maxBytes {
			_ = os.Remove(filepath.Join(c.dir, f.Name()))
		}
	}
}
