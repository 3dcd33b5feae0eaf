package builds

import (
	"bytes"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"
)

func writeFile(t *testing.T, name, text string) string {
	t.Helper()
	if err := os.WriteFile(name, []byte(text), 0o755); err != nil {
		t.Fatal(err)
	}
	return name
}

func TestCacheKey(t *testing.T) {
	t.Setenv(CacheEnv, t.TempDir())
	t.Setenv("GOFLAGS", "-buildvcs=false") // some flags of the user would turn the cache off
	entry := func(commit, goMod, flag string, env ...string) string {
		root := t.TempDir()
		writeFile(t, filepath.Join(root, "go.mod"), "module m\n"+goMod)
		c := openCache(t.Context(), commit, root, append(os.Environ(), env...))
		if c == nil {
			return ""
		}
		return c.entry([]string{"build", flag})
	}
	first := entry("a", "", "")
	if again := entry("a", "", ""); first == "" || again != first {
		t.Fatalf("one commit in two directories has the entries %q and %q", first, again)
	}
	for what, other := range map[string]string{
		"commit":     entry("b", "", ""),
		"command":    entry("a", "", "-race"),
		"GOFLAGS":    entry("a", "", "", "GOFLAGS=-tags=other"),
		"platform":   entry("a", "", "", "GOARCH=riscv64"),
		"C compiler": entry("a", "", "", "CGO_CFLAGS=-O0"),
	} {
		if other == "" || other == first {
			t.Errorf("another %s has the entry %q", what, other)
		}
	}
	if entry("a", "replace x => /src/x\n", "") != "" || entry("a", "", "", "GOFLAGS=-pgo=/tmp/cpu.pprof") != "" {
		t.Error("a build that reads files outside its commit is kept")
	}
}

// The second build has no source, so its program can only come from the cache.
func TestCommitIsBuiltOnce(t *testing.T) {
	root := t.TempDir()
	if err := os.Mkdir(filepath.Join(root, BenchFile), 0o755); err != nil {
		t.Fatal(err)
	}
	writeFile(t, filepath.Join(root, "go.mod"), "module m\n")
	source := writeFile(t, filepath.Join(root, BenchFile, "main.go"), "package main\nfunc main() {}\n")
	var said string
	g := goBuilder{arm: "base", root: root, env: os.Environ(), say: func(text string) { said += text },
		cache: &cache{dir: t.TempDir(), maxBytes: maxCacheBytes}}
	build := func() []byte {
		g.outDir = t.TempDir()
		if err := g.buildAll(t.Context(), []string{BenchFile}); err != nil {
			t.Fatal(err)
		}
		program, _ := os.ReadFile(filepath.Join(g.outDir, BenchFile))
		return program
	}
	first := build()
	writeFile(t, source, "")
	if second := build(); len(first) == 0 || !bytes.Equal(first, second) || strings.Count(said, "built before") != 1 {
		t.Errorf("programs of %d and %d bytes; said %q", len(first), len(second), said)
	}
}

// Both sides of a comparison must be built alike, although older commits have a profile.
func TestProfileOfACommit(t *testing.T) {
	root := t.TempDir()
	if err := os.Mkdir(filepath.Join(root, BenchFile), 0o755); err != nil {
		t.Fatal(err)
	}
	writeFile(t, filepath.Join(root, "go.mod"), "module m\n")
	writeFile(t, filepath.Join(root, BenchFile, "main.go"), "package main\nfunc main() {}\n")
	writeFile(t, filepath.Join(root, BenchFile, "default.pgo"), "a build that reads this fails")
	for flags, read := range map[string]bool{"-mod=mod": false, "-pgo=auto": true} {
		t.Setenv("GOFLAGS", flags)
		g := goBuilder{root: root, outDir: t.TempDir(), env: os.Environ()}
		err := g.buildAll(t.Context(), []string{BenchFile})
		if (err != nil) != read || read && !strings.Contains(err.Error(), "profile") {
			t.Errorf("GOFLAGS=%s: %v", flags, err)
		}
	}
}

func TestCacheDropsTheLeastRecentlyUsed(t *testing.T) {
	c := &cache{dir: t.TempDir(), maxBytes: 25}
	program, to := writeFile(t, filepath.Join(c.dir, "not ours"), "0123456789"), filepath.Join(t.TempDir(), "out")
	for i, name := range []string{"used", "unused", "new"} {
		if name == "new" {
			c.get([]string{"used"}, to)
		}
		if err := c.put([]string{name}, program); err != nil {
			t.Fatal(err)
		}
		if err := os.Chtimes(c.entry([]string{name}), time.Time{}, time.Unix(int64(1e9+i), 0)); err != nil {
			t.Fatal(err)
		}
	}
	if !c.get([]string{"used"}, to) || c.get([]string{"unused"}, to) || !c.get([]string{"new"}, to) || !isExecutable(program) {
		t.Error("want only the unused program removed")
	}
}

// Runs that fill, read and trim one cache at once get a whole program or none.
func TestCacheConcurrently(t *testing.T) {
	const size = 256 << 10
	c := &cache{dir: t.TempDir(), maxBytes: 2 * size}
	var wg sync.WaitGroup
	for run := range 6 {
		args, want := []string{strconv.Itoa(run % 3)}, strings.Repeat(strconv.Itoa(run%3), size)
		from, to := writeFile(t, filepath.Join(t.TempDir(), "in"), want), filepath.Join(t.TempDir(), "out")
		wg.Go(func() {
			for range 5 {
				_ = c.put(args, from) // another run may trim it away
				if c.get(args, to) {
					if got, _ := os.ReadFile(to); string(got) != want {
						t.Errorf("got %d bytes, not the program of %v", len(got), args)
					}
				}
			}
		})
	}
	wg.Wait()
}
