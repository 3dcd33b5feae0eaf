package run

import (
	"cmp"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"

	"felix/internal/cli"
	"felix/internal/judge/absolute"
	"felix/internal/judge/proviso"
	"felix/internal/plan/workload"
	"felix/internal/record/store"
	"felix/internal/small/phrase"
)

// The searches of --capacity. They are the same for every system, so that the report can rank the results.
const (
	capacitySLO     = "p99=5ms"
	capacityBudget  = "1m"
	capacityHeading = "Highest rate at which 99 % of the messages arrive within 5 ms"
)

// checkCapacity rejects --capacity for a grid whose servers are not those that a search would start.
func (r *runner) checkCapacity() error {
	elsewhere := func(c workload.PlannedCase) bool {
		return c.Case.Topology == workload.TopologyExternal || c.Case.Topology == workload.TopologyCluster
	}
	if r.opts.capacity && (r.opts.target.Serve != "" || slices.ContainsFunc(r.grid.Cells, elsewhere)) {
		return cli.Usagef("search the capacity of such a server with latencydemo capacity",
			"--capacity starts each system's own server on this machine, but the grid measures another")
	}
	return nil
}

// searchCapacities searches the capacity of each system of the grid, prints the results, and adds their faults to v. The
// searches stay in the session's directory, where its report finds them.
//
// They lock the machine, so the session must have released it.
func (r *runner) searchCapacities(v *absolute.RunVerdict) {
	systems := phrase.Each(r.grid.Cells, func(c workload.PlannedCase) string { return c.Case.System.String() })
	slices.Sort(systems)
	text := "\n" + capacityHeading + "\n"
	for _, system := range slices.Compact(systems) {
		found, err := r.capacityOf(system)
		if r.x.Interrupted() {
			r.Log(r.x.ResumeHint() + " --capacity")
			return
		}
		if err != nil {
			r.Logf("no capacity of %s: %v", system, err)
			continue
		}
		text += fmt.Sprintf("%-10s %s\n", system, capacityText(found))
		if found.Faults != "" {
			text += fmt.Sprintf("%-10s FAULT: %s\n", "", found.Faults)
		}
		v.CountSearch(found)
	}
	fmt.Fprint(r.Stdout, text)
}

// capacityOf returns the capacity of a system. It does not repeat a search that has ended.
func (r *runner) capacityOf(system string) (*store.Capacity, error) {
	search := &store.Session{Dir: filepath.Join(r.x.Stored.Dir, store.CapacityDir, system)}
	if found, err := store.ReadCapacity(search); found != nil || err != nil {
		return found, err
	}
	if err := os.RemoveAll(search.Dir); err != nil { // of a search that was interrupted
		return nil, err
	}
	cmd := exec.CommandContext(r.x.Stop.Soft, r.x.Arms[0].Binary, "capacity", "--system", system,
		"--slo", capacitySLO, "--budget", capacityBudget, "--session-dir", search.Dir)
	cmd.Stderr = r.Stderr
	cmd.Cancel = func() error { return cmd.Process.Signal(os.Interrupt) } // so that it stops its server
	runErr := cmd.Run()
	// A system that meets the objective at no rate has exit code 1, and is a result too.
	found, err := store.ReadCapacity(search)
	if found == nil && err == nil {
		return nil, cmp.Or(runErr, errors.New("the search left no result"))
	}
	return found, err
}

func capacityText(c *store.Capacity) string {
	if c.MsgsPerSec == nil {
		return fmt.Sprintf("%s, n=%d trials", proviso.Append("at no rate", c.Provisos), c.Trials)
	}
	bound := func(rate *float64) string {
		if rate == nil {
			return "?"
		}
		return fmt.Sprintf("%.0f", *rate)
	}
	rate := fmt.Sprintf("%s%.0f messages/s", c.RatePrefix(), *c.MsgsPerSec) + c.RateSuffix()
	return fmt.Sprintf("%s   95 %% interval [%s, %s], n=%d trials", proviso.Append(rate, c.Provisos), bound(c.Low), bound(c.High), c.Trials)
}
