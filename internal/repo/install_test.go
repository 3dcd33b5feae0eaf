//go:build unix

package repo_test

import (
	"flag"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"runtime"
	"slices"
	"strings"
	"testing"

	"felix/internal/testkit/racetest"
)

var install = flag.Bool("install", false, "run TestInstall, which compiles the project again")

// TestInstall installs the commands in both ways, deletes the source, and uses them without Go.
func TestInstall(t *testing.T) {
	if !*install {
		racetest.Elsewhere(t, "a step of .ci/run; it needs -install")
	}
	// The clone is of the files as they are, committed or not.
	origin := newUser(t, copyRepository(t, t.TempDir()))
	origin.sh(`git init -q -b main && git add -A && git commit -q -m all`)
	commit := strings.TrimSpace(origin.sh(`git rev-parse HEAD`))

	// The archive is made in the same clone, so that it reuses the packages that go install has compiled.
	u := newUser(t, t.TempDir(), "ORIGIN="+origin.dir, "PLATFORM="+runtime.GOOS+"/"+runtime.GOARCH)
	u.sh(`export GOBIN=$PWD/bin
		git clone -q "file://$ORIGIN" felix
		cd felix
		go install -buildvcs=true ./latencydemo ./matrix ./analysis ./broker/brokerd
		scripts/dist --quick "$PLATFORM"
		cd dist
		if command -v sha256sum; then sha256sum -c SHA256SUMS; else shasum -a 256 -c SHA256SUMS; fi
		tar -xzf felix-bench-*.tar.gz -C ../..
		cd ../..
		rm -rf felix "$ORIGIN"`)

	t.Run("clone", func(t *testing.T) {
		t.Parallel()
		useInstalled(t, filepath.Join(u.dir, "bin"), commit, "stamp")
	})
	t.Run("archive", func(t *testing.T) {
		t.Parallel()
		root := filepath.Join(u.dir, "felix-bench-"+commit[:12]+"-"+runtime.GOOS+"-"+runtime.GOARCH)
		checkLicenses(t, root)
		checkLinks(t, root, strings.Fields(newUser(t, root).sh(`shopt -s dotglob; find * -type f -not -path 'licenses/*'`)))
		useInstalled(t, filepath.Join(root, "bin"), commit, "ldflags")
	})
}

// checkLicenses checks that an unpacked archive has the licence of each module that its commands say they link, and of
// what they embed.
func checkLicenses(t *testing.T, root string) {
	want := []string{
		"go/LICENSE", "uPlot/LICENSE", "codeberg.org/go-fonts/liberation/LICENSE-SIL", "golang.org/x/image/font/gofont/ttfs/README",
	}
	linked := regexp.MustCompile(`(?m)^\tdep\t(\S+)`).FindAllStringSubmatch(newUser(t, root).sh(`go version -m bin`), -1)
	if len(linked) == 0 {
		t.Error("the commands link no module")
	}
	for _, m := range linked {
		want = append(want, m[1]+"/LICENSE*")
	}
	for _, pattern := range want {
		if found, _ := filepath.Glob(filepath.Join(root, "licenses", pattern)); len(found) == 0 {
			t.Errorf("the archive lacks licenses/%s", pattern)
		}
	}
}

const (
	installedGrid = `why: a test
trials: 2
sizes: {total: 300, warmup: 20}
blocks:
  - why: two small cases
    factors: {payload: [64, 256]}
`
	// The margins are the widest that a gate may have. It judges a tail, because a few trials with a slow p50 would deny the pass.
	installedGate = `grids: [grid.yml]
only: [payload=64]
metrics: [p90_ns]
looks: [3]
alpha: 0.5
max_dropped: 0.7
fail_margin: 10
pass_margin: 10
sentinel_optional: true
`
)

// useInstalled does the jobs of a user with the commands in bin. The user has no Go, and works in a repository and a
// Go module of their own. The commands must name commit, and source as the origin of that knowledge.
func useInstalled(t *testing.T, bin, commit, source string) {
	u := newUser(t, t.TempDir(), "BIN="+bin, "GRID="+installedGrid, "GATE="+installedGate, "TMPDIR="+t.TempDir())
	u.sh(`printf %s "$GRID" >grid.yml && printf %s "$GATE" >gate.yml && echo 'module example.com/theirs' >go.mod
		git init -q -b main && git add -A && git commit -q -m theirs`)
	// Of our commands, only a link to matrix is on the PATH.
	path := t.TempDir()
	link := func(program string) {
		file, err := exec.LookPath(program)
		if err != nil {
			racetest.Missing(t, program)
		}
		if err := os.Symlink(file, filepath.Join(path, filepath.Base(program))); err != nil {
			t.Fatal(err)
		}
	}
	for _, program := range []string{filepath.Join(bin, "matrix"), "sh", "git", "cat", "redis-server"} {
		link(program)
	}
	u.env = append(u.env, "PATH="+path)

	const quick = " --cooldown 0 --sentinel 0 --gate gate.yml"
	ours := `"commit": ?"` + commit + `",\s*"dirty": ?false`
	for _, step := range []struct{ script, want string }{
		{`$BIN/latencydemo --version`, `^latencydemo  commit ` + commit + `  tree .*\(` + source + `;`},
		{`matrix --version`, `^matrix  commit ` + commit + `  tree .*\(` + source + `;`},
		{`$BIN/analysis --version`, `^analysis  commit ` + commit + `  tree .*\(` + source + `;`},
		{`$BIN/brokerd --version`, ours},
		{`$BIN/latencydemo --total 300 --warmup 20 --json -`, ours},
		{`$BIN/latencydemo --system redis --total 300 --warmup 20 --json -`, `system=redis.*"valid":true|"valid":true.*system=redis`},
		{`matrix run --grid grid.yml --cooldown 0 --session-dir results/grid 2>&1`,
			`(?s)4 valid.*\ncharts +results/grid/charts/index.md\nreport +results/grid/report.html\n$`},
		{`cat results/grid/charts/index.md`, `\.svg`},
		{`cat results/grid/report.html`, `(?s)<svg.*` + commit[:7]},
		{`matrix sessions show latest`, commit[:7]},
		{`matrix ab --head-set broker.subscriber_queue_capacity=256 --session-dir results/ab` + quick + ` || test $? = 3`,
			`PASS|INCONCLUSIVE`},
		{`cat results/ab/report.html`, `subscriber_queue_capacity`},
		{`matrix ab --base main 2>&1 || echo "exit code $?"`, `^matrix: .*needs its checkout.*\nmatrix: hint: .*\nexit code 2\n$`},
	} {
		if out := u.sh(step.script); !regexp.MustCompile(step.want).MatchString(out) {
			t.Errorf("%s: no %q in:\n%.3000s", step.script, step.want, out)
		}
	}
}

// user runs shell scripts in a directory.
type user struct {
	t   *testing.T
	dir string
	env []string
}

func newUser(t *testing.T, dir string, env ...string) *user {
	return &user{t: t, dir: dir, env: slices.Concat(cleanEnvironment(t), env)}
}

// sh runs a script, which must succeed, and returns its stdout.
func (u *user) sh(script string) string {
	u.t.Helper()
	var stderr strings.Builder
	cmd := exec.CommandContext(u.t.Context(), "bash", "-euc", script)
	cmd.Dir, cmd.Env, cmd.Stderr = u.dir, u.env, &stderr
	out, err := cmd.Output()
	if err != nil {
		u.t.Fatalf("%s: %v\n%.3000s%s", script, err, out, &stderr)
	}
	return string(out)
}

// Whoever has only the archive must be able to follow every link of its pages.
func TestArchiveHasWhatItsPagesLinkTo(t *testing.T) {
	t.Parallel()
	out, code := runScript(t, t.TempDir(), os.Environ(), "dist", "--list")
	if code != 0 {
		t.Fatalf("exit code %d\n%s", code, out)
	}
	checkLinks(t, ".", strings.Fields(out))
}

var (
	relativeLink = regexp.MustCompile(`\]\(([^):#]+)(?:#[^)]*)?\)`)
	fencedBlock  = regexp.MustCompile("(?s)```.*?```")
)

// checkLinks checks that the Markdown pages among files link only to files, or to directories that have some. The paths are
// relative to root.
func checkLinks(t *testing.T, root string, files []string) {
	links := 0
	for _, page := range files {
		if filepath.Ext(page) != ".md" {
			continue
		}
		text, err := os.ReadFile(filepath.Join(root, page))
		if err != nil {
			t.Fatal(err)
		}
		for _, m := range relativeLink.FindAllStringSubmatch(fencedBlock.ReplaceAllString(string(text), ""), -1) {
			target := filepath.Join(filepath.Dir(page), m[1])
			if !slices.ContainsFunc(files, func(file string) bool { return file == target || strings.HasPrefix(file, target+"/") }) {
				t.Errorf("%s links to %s, which the archive lacks", page, target)
			}
			links++
		}
	}
	if links == 0 {
		t.Error("the archive has no page with a link")
	}
}

func TestScriptsDistRefusesPlatform(t *testing.T) {
	t.Parallel()
	into := filepath.Join(t.TempDir(), "dist")
	out, code := runScript(t, t.TempDir(), append(os.Environ(), "DIST_INTO="+into), "dist", "linux/amd64", "linux-arm64")
	if _, err := os.Stat(into); code != 2 || err == nil || !strings.Contains(out, `no platform "linux-arm64"`) {
		t.Errorf("exit code %d, want 2 before anything is built\n%s", code, out)
	}
}
