package session

import (
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"golang.org/x/sync/errgroup"

	"felix/internal/build"
	"felix/internal/cli"
	"felix/internal/runrecord"
	"felix/internal/subprocess"
	"felix/internal/workload"
)

// Describe validates the arm (a build or configuration to measure) before any benchmark runs. It runs "latencydemo
// --dry-run" for each cell (combination of parameters) of the arm's grid and stores the results in a.Plans. It fails if a
// cell has an unknown setting, or if the grid varies a parameter that has no effect.
func (a *Arm) Describe(ctx context.Context) error {
	cells := a.Grid.Cells
	a.Plans = make([]runrecord.Plan, len(cells))
	a.knowsAwake(ctx) // fill the flag cache now, so that the goroutines below only read it
	g, ctx := errgroup.WithContext(ctx)
	const maxConcurrentDryRuns = 2
	g.SetLimit(maxConcurrentDryRuns)
	for i := range cells {
		g.Go(func() (err error) {
			a.Plans[i], err = a.plan(ctx, &cells[i])
			return err
		})
	}
	if err := g.Wait(); err != nil {
		return err
	}
	effective := map[string]string{} // cell key (unique within a grid) -> effective configuration
	for i := range cells {
		effective[cells[i].Key()] = effectiveConfig(&cells[i], &a.Plans[i])
	}
	// Lint returns an error if two cells differ in one parameter but have the same effective configuration.
	return a.Grid.Lint(func(c *workload.Cell) (string, error) { return effective[c.Key()], nil })
}

// SayWarnings prints the warnings from the dry runs of all arms. Each distinct warning is printed once, for the first cell
// that has it.
func (s *Session) SayWarnings() {
	printed := map[string]bool{}
	for _, a := range s.Arms {
		for cell := range a.Plans {
			for _, warning := range a.Plans[cell].Warnings {
				if !printed[warning] {
					printed[warning] = true
					s.Say("warning: " + strings.TrimSpace(a.Name+" "+a.Grid.Cells[cell].Name) + ": " + warning)
				}
			}
		}
	}
}

// plan dry-runs the arm's latencydemo for one cell and returns the resulting plan.
func (a *Arm) plan(ctx context.Context, c *workload.Cell) (runrecord.Plan, error) {
	args := append(a.flags(c, 1), "--dry-run")
	stdout, stderr, err := queryBinary(ctx, a.Binary, a.Environ(), append(slices.Clone(args), "--json", "-")...)
	var p runrecord.Plan
	if err == nil && json.Unmarshal([]byte(stdout), &p) == nil && p.Schema == runrecord.PlanSchema {
		return p, nil
	}
	// A latencydemo of an older commit prints its plan only as text. It ignores --json, or refuses it with this message.
	if err == nil || strings.Contains(stderr, "--dry-run with --json") {
		if stdout, stderr, err = queryBinary(ctx, a.Binary, a.Environ(), args...); err == nil {
			return oldPlan(stdout, c), nil
		}
	}
	if ctx.Err() != nil {
		return p, ctx.Err()
	}
	return p, dryRunError(c.Name, err, stderr)
}

// dryRunError builds an error from the message and the hint in latencydemo's stderr. Without a message, it uses err.
func dryRunError(cell string, err error, stderr string) error {
	text, hint := err.Error(), "see the cells with matrix run --dry-run"
	for line := range strings.Lines(stderr) {
		line = strings.TrimPrefix(strings.TrimSpace(line), BenchFile+": ")
		if h, ok := strings.CutPrefix(line, "hint: "); ok {
			hint = h
		} else if line != "" {
			text = line
		}
	}
	return cli.Usagef(hint, "cell %q: latencydemo cannot run it: %s", cell, text)
}

// effectiveConfig returns a string that is equal for two cells if they would run identically. A cell can select settings
// through a profile or one by one, so the string contains only the resolved settings, not how they were selected.
func effectiveConfig(c *workload.Cell, p *runrecord.Plan) string {
	withoutSettings := p.Case.Case
	withoutSettings.Profile = workload.DefaultProfile
	withoutSettings.BrokerSet, withoutSettings.ClientSet, withoutSettings.TransportSet = nil, nil, nil
	var b strings.Builder
	fmt.Fprintln(&b, c.Sizes.Args())
	fmt.Fprintln(&b, withoutSettings.Key())
	for _, section := range []map[string]runrecord.Setting{p.Config.Broker, p.Config.Client, p.Config.Transport} {
		for _, key := range slices.Sorted(maps.Keys(section)) {
			fmt.Fprintln(&b, key, section[key].Value)
		}
	}
	return b.String()
}

// identityOf asks a latencydemo or a brokerd what it was built from. Unknown fields stay nil.
func identityOf(ctx context.Context, command, binary, sha256 string, say func(string)) runrecord.Build {
	args := []string{"--version"}
	if command == BenchFile {
		args = append(args, "--json", "-")
	}
	stdout, _, err := queryBinary(ctx, binary, nil, args...)
	b := runrecord.Build{Optimized: true}
	if err != nil || json.Unmarshal([]byte(stdout), &b) != nil { // an older commit prints its identity only as text
		if b = oldIdentity(stdout); b.Source == string(build.SourceNone) {
			say(fmt.Sprintf("the %s does not name the commit that it was built from", command))
		}
	}
	b.BinarySHA256 = &sha256
	return b
}

// checkBench returns an error unless file is an executable latencydemo. The flag name is used only in errors.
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
	line, _, _ := strings.Cut(stdout, "\n")
	if err != nil {
		line = err.Error()
	}
	return cli.Usagef(buildHint, "%s %s: not a latencydemo: its --version prints %.80q", flag, file, line)
}

// queryTimeout limits how long a binary may take to print its version or its plan.
const queryTimeout = 30 * time.Second

// queryBinary runs a short-lived command and returns its output. The command runs in the temporary directory, because inside
// a checkout a binary without an embedded commit id would report the checkout's commit as its own.
func queryBinary(ctx context.Context, binary string, env []string, args ...string) (stdout, stderr string, err error) {
	ctx, cancel := context.WithTimeout(ctx, queryTimeout)
	defer cancel()
	var outText, errText strings.Builder
	cmd := exec.CommandContext(ctx, binary, args...)
	cmd.Env, cmd.Dir = env, os.TempDir()
	cmd.Stdout, cmd.Stderr = &outText, &errText
	cmd.WaitDelay = subprocess.OutputGrace
	err = cmd.Run()
	return outText.String(), errText.String(), err
}
