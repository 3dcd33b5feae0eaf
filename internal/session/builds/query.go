package builds

import (
	"context"
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"time"

	"felix/internal/build"
	"felix/internal/cli"
	"felix/internal/machine/subprocess"
	"felix/internal/record/runrecord"
	"felix/internal/small/secret"
)

// This file asks a latencydemo or a brokerd about itself. The
// binary may come from any commit, so its flags and its output cannot be taken for granted.

// identityOf asks a latencydemo or a brokerd what it was built from. Unknown fields stay nil.
func identityOf(ctx context.Context, command, binary, sha256 string, say func(string)) runrecord.Build {
	args := []string{"--version"}
	if command == BenchFile {
		args = append(args, "--json", "-")
	}
	stdout, _, err := Query(ctx, binary, nil, args...)
	identity := runrecord.Build{Optimized: true}
	if err == nil {
		err = json.Unmarshal([]byte(stdout), &identity)
	}
	if err != nil { // an older commit prints its identity only as text
		identity = oldIdentity(stdout)
		if identity.Source == string(build.SourceNone) {
			say(fmt.Sprintf("the %s does not name the commit that it was built from", command))
		}
	}
	identity.BinarySHA256 = &sha256
	return identity
}

// checkBench returns an error unless file is an executable latencydemo. The flag name is used only
// in errors.
func checkBench(flag, file string) error {
	if _, err := os.Stat(file); err != nil {
		return cli.Usagef(buildHint, "%s: %w", flag, err)
	}
	if !isExecutable(file) {
		return cli.Usagef(buildHint, "%s %s: not an executable file", flag, file)
	}
	abs, err := filepath.Abs(file) // exec would look up a bare name in PATH
	if err != nil {
		return cli.Usagef(buildHint, "%s %s: %w", flag, file, err)
	}
	stdout, _, err := QueryName(context.Background(), abs)
	if err == nil && strings.HasPrefix(stdout, BenchFile+"  ") {
		return nil
	}
	answer, _, _ := strings.Cut(stdout, "\n")
	if err != nil {
		answer = err.Error()
	}
	return cli.Usagef(buildHint, "%s %s: not a latencydemo: its --version prints %.80q", flag, file, answer)
}

// QueryName runs a latencydemo with args and --version, for a caller that does not need its identity.
func QueryName(ctx context.Context, binary string, args ...string) (stdout, stderr string, err error) {
	return Query(ctx, binary, append(os.Environ(), build.NameOnlyEnv+"=1"), slices.Concat(args, []string{"--version"})...)
}

// queryTimeout limits how long a binary may take to print its version or its plan.
const queryTimeout = 30 * time.Second

// Query runs a short-lived command and returns its output. A nil env inherits the environment.
func Query(
	ctx context.Context, binary string, env []string, args ...string,
) (stdout, stderr string, err error) {
	ctx, cancel := context.WithTimeout(ctx, queryTimeout)
	defer cancel()
	var outText, errText strings.Builder
	args, secrets := secret.Pack(args)
	cmd := exec.CommandContext(ctx, binary, args...)
	// Inside a checkout, a binary without an embedded commit id would report the checkout's commit
	// as its own.
	cmd.Dir = os.TempDir()
	cmd.Env = env
	cmd.Env = append(cmd.Environ(), secrets...)
	cmd.Stdout = &outText
	cmd.Stderr = &errText
	cmd.WaitDelay = subprocess.OutputGrace
	err = cmd.Run()
	return outText.String(), errText.String(), err
}

// A comparison may run a latencydemo built from an old commit, which cannot print its version or its dry run as
// JSON. Its human-readable output is parsed instead.

// oldVersion matches the output of latencydemo --version, for example:
//
//	latencydemo  commit 1a2b DIRTY  tree 3c4d  bench 5e6f  binary 7a8b  (ldflags; go1.26, pgo, quic-go v0.59.0)
var oldVersion = regexp.MustCompile(`^latencydemo` +
	`  commit (?P<commit>\S+)(?P<dirty> DIRTY)?` +
	`  tree (?P<tree>\S+)` +
	`  bench (?P<bench>\S+)` +
	`  binary \S+` + // not captured: the caller hashes the binary itself
	`  \((?P<source>\S+); (?P<go>\S+?)(?P<pgo>, pgo)?, quic-go (?P<quic>\S+)\)$`)

// oldIdentity parses the output of --version. Unknown fields stay nil. If the text does not match
// oldVersion, the Source of the result is build.SourceNone.
func oldIdentity(text string) runrecord.Build {
	b := runrecord.Build{Source: string(build.SourceNone), Optimized: true}
	m := oldVersion.FindStringSubmatch(strings.TrimSpace(text))
	if m == nil {
		return b
	}
	group := func(name string) string { return m[oldVersion.SubexpIndex(name)] }
	b.Commit = nilIfUnknown(group("commit"))
	if b.Commit != nil {
		b.Dirty = new(group("dirty") != "")
	}
	b.TreeDigest = nilIfUnknown(group("tree"))
	b.BenchDigest = nilIfUnknown(group("bench"))
	b.Source = group("source")
	b.Go = group("go")
	b.PGO = group("pgo") != ""
	b.QuicGo = nilIfUnknown(group("quic"))
	return b
}

func nilIfUnknown(s string) *string {
	if s == "unknown" {
		return nil
	}
	return &s
}
