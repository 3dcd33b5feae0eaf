package builds

import (
	"context"
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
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
	if err != nil {
		identity = runrecord.Build{Source: string(build.SourceNone), Optimized: true}
		say(fmt.Sprintf("the %s does not name the commit that it was built from", command))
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
	stdout, _, err := queryName(context.Background(), abs)
	if err == nil && strings.HasPrefix(stdout, BenchFile+"  ") {
		return nil
	}
	answer, _, _ := strings.Cut(stdout, "\n")
	if err != nil {
		answer = err.Error()
	}
	return cli.Usagef(buildHint, "%s %s: not a latencydemo: its --version prints %.80q", flag, file, answer)
}

// queryName runs a latencydemo with args and --version, for a caller that does not need its identity.
func queryName(ctx context.Context, binary string, args ...string) (stdout, stderr string, err error) {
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
