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

// Describe asks the arm's latencydemo what it would run for each cell (case) of its grid, and stores the answers in Plans. So
// an unknown setting is found before the first trial. It is also an error if a factor of the grid changes nothing.
func (a *Arm) Describe(ctx context.Context) error {
	cells := a.Grid.Cells
	a.Plans = make([]runrecord.Plan, len(cells))
	a.knowsAwake(ctx) // the arm keeps the answer, so the goroutines below only read it
	g, ctx := errgroup.WithContext(ctx)
	g.SetLimit(2) // processes at a time
	for i := range cells {
		g.Go(func() (err error) {
			a.Plans[i], err = a.plan(ctx, &cells[i])
			return err
		})
	}
	if err := g.Wait(); err != nil {
		return err
	}
	effective := map[string]string{} // by the key of the cell, which is unique in a grid
	for i := range cells {
		effective[cells[i].Key()] = effectiveOf(&cells[i], &a.Plans[i])
	}
	// Lint returns an error if two cells differ in one factor and still run the same.
	return a.Grid.Lint(func(c *workload.Cell) (string, error) { return effective[c.Key()], nil })
}

// SayWarnings tells the user what the plans of the arms warn of. It says each warning once, for the first cell that has it.
func (s *Session) SayWarnings() {
	said := map[string]bool{}
	for _, a := range s.Arms {
		for cell := range a.Plans {
			for _, warning := range a.Plans[cell].Warnings {
				if !said[warning] {
					said[warning] = true
					s.Say("warning: " + strings.TrimSpace(a.Name+" "+a.Grid.Cells[cell].Name) + ": " + warning)
				}
			}
		}
	}
}

// plan returns what the arm's latencydemo would run for a cell.
func (a *Arm) plan(ctx context.Context, c *workload.Cell) (runrecord.Plan, error) {
	args := append(a.flags(c, 1), "--dry-run")
	stdout, stderr, err := ask(ctx, a.Binary, a.Environ(), append(slices.Clone(args), "--json", "-")...)
	var p runrecord.Plan
	if err == nil && json.Unmarshal([]byte(stdout), &p) == nil && p.Schema == runrecord.PlanSchema {
		return p, nil
	}
	// A latencydemo of an older commit prints its plan only as text. It ignores --json, or refuses it with this message.
	if err == nil || strings.Contains(stderr, "--dry-run with --json") {
		if stdout, stderr, err = ask(ctx, a.Binary, a.Environ(), args...); err == nil {
			return oldPlan(stdout, c), nil
		}
	}
	if ctx.Err() != nil {
		return p, ctx.Err()
	}
	return p, cannotRun(c.Name, err, stderr)
}

// cannotRun returns an error with the message and the hint that latencydemo printed. If it printed none, the message is err.
func cannotRun(cell string, err error, stderr string) error {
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

// effectiveOf returns a text that is equal for two cells if they run the same. A profile stands for several settings, which
// a cell can also name one by one. So the text holds only the resulting settings.
func effectiveOf(c *workload.Cell, p *runrecord.Plan) string {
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
	stdout, _, err := ask(ctx, binary, nil, args...)
	b := runrecord.Build{Optimized: true}
	if err != nil || json.Unmarshal([]byte(stdout), &b) != nil { // an older commit prints its identity only as text
		if b = oldIdentity(stdout); b.Source == string(build.SourceNone) {
			say(fmt.Sprintf("the %s does not name the commit that it was built from", command))
		}
	}
	b.BinarySHA256 = &sha256
	return b
}

// checkBench returns an error if the file that the user gave as the value of a flag is no latencydemo.
func checkBench(flag, file string) error {
	if _, err := os.Stat(file); err != nil {
		return cli.Usagef(buildHint, "%s: %w", flag, err)
	}
	if !isExecutable(file) {
		return cli.Usagef(buildHint, "%s %s: not an executable file", flag, file)
	}
	abs, err := filepath.Abs(file) // a bare name would be looked for in PATH
	if err != nil {
		return cli.Usagef(buildHint, "%s %s: %w", flag, file, err)
	}
	stdout, _, err := ask(context.Background(), abs, nil, "--version")
	if err == nil && strings.HasPrefix(stdout, BenchFile+"  ") {
		return nil
	}
	line, _, _ := strings.Cut(stdout, "\n")
	if err != nil {
		line = err.Error()
	}
	return cli.Usagef(buildHint, "%s %s: not a latencydemo: its --version prints %.80q", flag, file, line)
}

// askTimeout limits how long a binary may take to print its version or its plan.
const askTimeout = 30 * time.Second

// ask runs a binary that answers at once, and returns what it prints. The binary runs in the temporary directory. Inside a
// checkout, a binary that does not know its own commit would report that of the checkout.
func ask(ctx context.Context, binary string, env []string, args ...string) (stdout, stderr string, err error) {
	ctx, cancel := context.WithTimeout(ctx, askTimeout)
	defer cancel()
	var outText, errText strings.Builder
	cmd := exec.CommandContext(ctx, binary, args...)
	cmd.Env, cmd.Dir, cmd.Stdout, cmd.Stderr, cmd.WaitDelay = env, os.TempDir(), &outText, &errText, subprocess.OutputGrace
	err = cmd.Run()
	return outText.String(), errText.String(), err
}
