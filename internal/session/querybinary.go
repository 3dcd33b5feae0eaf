package session

import (
	"context"
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"time"

	"felix/internal/build"
	"felix/internal/cli"
	"felix/internal/runrecord"
	"felix/internal/secret"
	"felix/internal/subprocess"
)

// This file asks a latencydemo (the benchmark program) or a brokerd (the broker) about itself. The
// binary may come from any commit, so its flags and its output cannot be taken for granted.

// Knows reports whether the arm's latencydemo accepts flag with the given value. It runs the binary
// once per flag and caches the answer.
func (a *Arm) Knows(ctx context.Context, flag, value string) bool {
	if known, cached := a.knownFlags[flag]; cached {
		return known
	}
	_, _, err := queryBinary(ctx, a.Binary, nil, flag, value, "--version")
	known := err == nil
	if a.knownFlags == nil {
		a.knownFlags = map[string]bool{}
	}
	a.knownFlags[flag] = known
	return known
}

// checkSecrets finds the arms whose latencydemo is too old to take the secrets of --serve from its environment, and warns
// of them.
func (s *Session) checkSecrets() {
	for _, a := range s.Arms {
		if a.Server == nil || secret.Command(a.Server.Command) == a.Server.Command {
			continue
		}
		_, _, err := queryBinary(s.Stop.Soft, a.Binary, nil, "--serve", a.Server.Command, "--version")
		if a.secretsInArgs = err != nil && s.Stop.Soft.Err() == nil; a.secretsInArgs {
			s.Say("warning: " + a.Name + ": this latencydemo is older, so ps shows the secrets of --serve")
		}
	}
}

// identityOf asks a latencydemo or a brokerd what it was built from. Unknown fields stay nil.
func identityOf(ctx context.Context, command, binary, sha256 string, say func(string)) runrecord.Build {
	args := []string{"--version"}
	if command == BenchFile {
		args = append(args, "--json", "-")
	}
	stdout, _, err := queryBinary(ctx, binary, nil, args...)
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
	stdout, _, err := queryBinary(context.Background(), abs, nil, "--version")
	if err == nil && strings.HasPrefix(stdout, BenchFile+"  ") {
		return nil
	}
	answer, _, _ := strings.Cut(stdout, "\n")
	if err != nil {
		answer = err.Error()
	}
	return cli.Usagef(buildHint, "%s %s: not a latencydemo: its --version prints %.80q", flag, file, answer)
}

// queryTimeout limits how long a binary may take to print its version or its plan.
const queryTimeout = 30 * time.Second

// queryBinary runs a short-lived command and returns its output. A nil env inherits the environment.
func queryBinary(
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
