package engine

import (
	"cmp"
	"fmt"
	"reflect"
	"slices"
	"strings"

	"felix/internal/cli"
	"felix/internal/plan/grid"
	"felix/internal/plan/workload"
	"felix/internal/record/runrecord"
	"felix/internal/session"
	"felix/internal/session/builds"
	"felix/internal/small/phrase"
	"felix/internal/small/secret"
)

// Arm is one side of an A/B comparison: a build of the broker and the settings to run it with. For
// example,
//
//	matrix ab --base main --head-set payload=256
//
// has the arms base (commit main) and head (this checkout, with payload=256). The build is a binary of
// latencydemo, which contains the broker. Each arm has its own grid.
type Arm struct {
	session.Arm               // its Plans and Flags, and the Grid of a search, belong to the run and are not stored
	Title       string        // see gate.Arm.Title
	Source      builds.Source // the commit or file that the arm's programs come from
	Settings    []string      // applied to every case, for example "payload=256"
	Commit      string        // with --repo: the commit whose server is measured
	Work        builds.Work   // the uncommitted changes on top of Commit, if the arm is the working tree; they are not stored
	Dropped     string        // in a ranking: why the server was out before this invocation's trials, or ""
	Repo        string        // the repository of Commit; it is not stored
	OneProcess  bool          // see gate.Arm.OneProcess

	// FullGrid is the grid with all settings, from which SetGrid derives Arm.Grid.
	FullGrid *grid.Grid
	// BrokerOnly is set if the latencydemo of head measures the arm's brokerd, as with --bench head.
	BrokerOnly bool
}

// SetGrid derives Arm.Grid, the grid that is actually run, from FullGrid. The two differ only with
// --bench head, where head's latencydemo measures a separate broker process for each arm. That
// process receives the broker's settings and CPUs directly, so SetGrid removes them from the cases.
func (a *Arm) SetGrid() error {
	a.Grid = a.FullGrid
	if !a.BrokerOnly {
		return nil
	}
	g := *a.FullGrid
	g.Cells = slices.Clone(a.FullGrid.Cells)
	a.BrokerCPUs = nil
	nameByKey := map[string]string{} // a case's key lists all its settings
	for i := range g.Cells {
		planned := &g.Cells[i]
		if err := checkHasBrokerProcess(planned); err != nil {
			return err
		}
		a.BrokerCPUs = append(a.BrokerCPUs, planned.Case.CPUs.Of(workload.RoleBroker))
		useExternalBroker(planned)

		key := planned.Key()
		if other, duplicate := nameByKey[key]; duplicate {
			return cli.Usagef("use --bench own",
				"cases %q and %q differ only in settings of the broker, which --bench head cannot tell apart",
				other, planned.Name)
		}
		nameByKey[key] = planned.Name
	}
	g.Digest = grid.Digest(g.Cells)
	a.Grid = &g
	return nil
}

// checkHasBrokerProcess rejects a case that has no broker process for --bench head to replace.
func checkHasBrokerProcess(planned *workload.PlannedCase) error {
	if planned.Case.Probe != workload.ProbeNone {
		return cli.Usagef("leave the case out with --only, or use --bench own",
			"case %q is a probe without a broker, and --bench head can only measure a broker", planned.Name)
	}
	if planned.Case.Topology != workload.TopologyProcesses {
		return cli.Usagef("leave the topology out of the grid, or use --bench own",
			"case %q has topology %s, but --bench head needs the broker in a process of its own",
			planned.Name, planned.Case.Topology)
	}
	return nil
}

// useExternalBroker changes the case so that latencydemo neither starts nor configures the broker.
func useExternalBroker(planned *workload.PlannedCase) {
	planned.Case.CPUs = planned.Case.CPUs.Without(workload.RoleBroker)
	planned.Case.Topology = workload.TopologyExternal
	planned.Case.BrokerSet = nil
}

// sameAs reports whether a and other have the same build, server, settings and environment.
func (a *Arm) sameAs(other *Arm) bool {
	sameBuild := a.Source == other.Source && a.sameFiles(other)
	return sameBuild && a.sameServer(other) && slices.Equal(a.Settings, other.Settings) && slices.Equal(a.Env, other.Env)
}

// sameFiles reports whether the servers of a and other are built from the same files of a repository, if any.
func (a *Arm) sameFiles(other *Arm) bool { return a.Commit == other.Commit && a.Work.Equal(other.Work) }

// findCase returns the index of the case with the given key, or -1.
func (a *Arm) findCase(key string) int {
	return slices.IndexFunc(a.Grid.Cells, func(c workload.PlannedCase) bool { return c.Key() == key })
}

// Text describes the arm for display: the origin of its build, followed by its settings.
func (a *Arm) Text() string {
	from := a.Source.String()
	if a.Commit != "" {
		from = "server of commit " + phrase.ShortHash(a.Commit) + a.Work.Clause()
	} else if server := a.Target.String(); server != "" {
		from = server + ", measured by " + from
	}
	words := []string{from}
	if a.Target.System != "" {
		words = append(words, "system="+a.Target.System)
	}
	words = append(words, phrase.Each(a.allSettings(), secret.Variable)...)
	return strings.Join(phrase.Distinct(words), " ")
}

// allSettings returns the arm's settings and environment variables as the user writes them, but with their labels.
func (a *Arm) allSettings() []string {
	all := slices.Clone(a.Settings)
	for _, variable := range a.Env {
		all = append(all, "env."+a.Labelled(variable))
	}
	return all
}

// Labelled returns one of a.Env as it is stored and shown.
func (a *Arm) Labelled(variable string) string {
	name, value, _ := strings.Cut(variable, "=")
	return secret.Variable(name + "=" + cmp.Or(a.Labels[name], value))
}

// LabelVariables sets the Labels of new arms.
func (s Arms) LabelVariables() {
	var sides [][]string
	for _, a := range s {
		sides = append(sides, a.Env)
	}
	labels := secret.LabelsOfSides(sides)
	for _, a := range s {
		a.Labels = map[string]string{}
		for _, variable := range a.Env {
			if name, _, _ := strings.Cut(variable, "="); labels[variable] != "" {
				a.Labels[name] = labels[variable]
			}
		}
	}
}

// keepOnlyCase reduces the arm's grid to the case with the given key.
func (a *Arm) keepOnlyCase(key string) error {
	i := a.findCase(key)
	if i < 0 {
		return fmt.Errorf("%s: its grid has no case %s", a.Name, key)
	}
	return a.setCases(a.FullGrid.Cells[i : i+1])
}

// setCases replaces the cases of the arm's grid.
func (a *Arm) setCases(cases []workload.PlannedCase) error {
	changed := *a.FullGrid
	changed.Cells, changed.Digest = cases, grid.Digest(cases)
	a.Arm, a.FullGrid = a.Copy(), &changed
	return a.SetGrid()
}

func (a *Arm) sameServer(other *Arm) bool { return reflect.DeepEqual(a.Target, other.Target) }

// Cases returns the cases of the arm, as its records will have them.
func (a *Arm) Cases() (cases []runrecord.Case) {
	for _, planned := range a.Grid.Cells {
		cases = append(cases, runrecord.CaseOfPlan(&planned))
	}
	return cases
}
