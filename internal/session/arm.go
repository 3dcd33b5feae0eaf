package session

import (
	"maps"
	"os"
	"slices"
	"strconv"
	"strings"

	"felix/internal/cli"
	"felix/internal/machine/lock"
	"felix/internal/machine/sentinel"
	"felix/internal/plan/deployment"
	"felix/internal/plan/grid"
	"felix/internal/plan/workload"
	"felix/internal/record/runrecord"
	"felix/internal/small/phrase"
	"felix/internal/small/secret"
)

// Arm is something to measure: a build of latencydemo with its environment and its workloads. A comparison has
// one arm per side, such as the old and the new version of the broker. Any other session has a single arm.
type Arm struct {
	Name   string   // "" if nothing is compared
	Binary string   // absolute path of latencydemo
	Env    []string // NAME=value entries added to this process's environment

	// Aside marks an arm whose figures decide nothing, such as a commit between the ends of a sweep.
	Aside bool

	// The program under test is Broker, or the server of Target. Without both it is the one that
	// Binary starts itself.
	Broker     *Broker           // a separate broker process
	Target     deployment.Target // the server that the user has named
	Build      runrecord.Build   // identifies the program under test if it was built here, otherwise Binary
	BenchBuild *runrecord.Build  // identifies Binary if Build does not; otherwise nil

	// The workloads. Grid has one case per combination of benchmark parameters, and the slices are
	// indexed like Grid.Cells.
	Grid       *grid.Grid
	Plans      []runrecord.Plan // the results of Binary's dry runs
	Flags      [][]string       // extra flags for Binary; may be nil
	BrokerCPUs [][]int          // the CPUs to which Broker is pinned; empty = not pinned

	// AtRate returns the case for a rate in messages/s. It is set only for designs that choose
	// rates as they go. Plans then starts with a single plan that applies to all cases. If AtRate
	// is nil, Grid has all its cases from the start.
	AtRate func(rate float64) workload.PlannedCase

	// Labels has, by name, what is stored in place of those values of Env that may be secrets.
	Labels map[string]string

	without   []string       // the variables that Environ leaves out
	caseByKey map[string]int // cache for findCase: case key -> index in Grid.Cells; nil = must be rebuilt
}

// Environ returns the environment of the arm's trials. It tells latencydemo that this process holds
// the machine's lock.
func (a *Arm) Environ(ofSession ...string) []string {
	all := slices.Concat(os.Environ(), []string{lock.HeldEnv + "=" + lock.Held}, ofSession, a.Env)
	return slices.DeleteFunc(all, func(variable string) bool {
		name, _, _ := strings.Cut(variable, "=")
		return slices.Contains(a.without, name)
	})
}

// environOf returns Environ with the variables of a case.
func (a *Arm) environOf(c *workload.PlannedCase, ofSession ...string) []string {
	env := slices.Concat(ofSession, phrase.Assignments(c.Variables()))
	if hidden := slices.Concat(c.Labelled(), slices.Sorted(maps.Keys(a.Labels))); len(hidden) > 0 {
		env = append(env, secret.HiddenEnv+"="+strings.Join(hidden, " "))
	}
	return a.Environ(env...)
}

// recordedEnv returns the variables of a record of c: those that are known to matter, and all that the case sets.
func (a *Arm) recordedEnv(c *workload.PlannedCase) map[string]string {
	env := runrecord.MeasuredEnv(a.environOf(c))
	maps.Copy(env, c.Env)
	return env
}

// checkVariables returns an error if a label of the case has no value, or if the arm would override a variable of the case, whose name would then be wrong.
func (a *Arm) checkVariables(c *workload.PlannedCase) error {
	for _, name := range c.Labelled() {
		if c.Hidden[name] == "" {
			return cli.Usagef("give the value itself", "case %q: %s%s=%s only stands for a value", c.Name, workload.VariablePrefix, name, c.Env[name])
		}
	}
	for _, variable := range a.Env {
		if name, _, _ := strings.Cut(variable, "="); c.Env[name] != "" {
			return cli.Usagef("set it in the grid or by a flag", "case %q: %s%s is set twice", c.Name, workload.VariablePrefix, name)
		}
	}
	return nil
}

// targetArgs returns the flags that name the server of a case.
func (a *Arm) targetArgs(c *workload.PlannedCase) []string {
	if c.Case.System == workload.SystemFelix && !a.Target.Running() { // in a grid of several systems
		return nil
	}
	if nodes, _ := a.Target.Nodes(); len(nodes.Publishers) > 1 { // latencydemo would choose one connection for each
		return append(a.Target.Args(), "--pub-conns", strconv.Itoa(c.Case.PubConns))
	}
	return a.Target.Args()
}

// findCase returns the index of the case with the given key.
func (a *Arm) findCase(key string) (i int, ok bool) {
	if a.caseByKey == nil {
		a.caseByKey = map[string]int{}
		for i := range a.Grid.Cells {
			a.caseByKey[a.Grid.Cells[i].Key()] = i
		}
	}
	i, ok = a.caseByKey[key]
	return i, ok
}

// FindOrAddCase returns the index of the case with the given rate. It adds the case if needed.
func (a *Arm) FindOrAddCase(rate float64) int {
	i := slices.IndexFunc(a.Grid.Cells, func(c workload.PlannedCase) bool { return c.Case.Rate == rate })
	if i >= 0 {
		return i
	}
	a.Grid.Cells = append(a.Grid.Cells, a.AtRate(rate))
	a.Plans = append(a.Plans, a.Plans[0]) // one plan applies to all rates
	a.caseByKey = nil
	return len(a.Grid.Cells) - 1
}

// loopsEnv returns what to add to the environment of all trials, so that either all sides have busy loops or none has. A trial
// does without them if they could delay its own server, and knows nothing of the others.
func loopsEnv(arms []*Arm) []string {
	mayDiffer := func(a *Arm) bool { return a.Target.Running() || a.Target.Serve != arms[0].Target.Serve }
	if len(arms) > 1 && slices.ContainsFunc(arms, mayDiffer) {
		return []string{sentinel.NoLoopsEnv + "=1"}
	}
	return nil
}

// awakeEnv returns what to add to the environment of t if the sides are bound to different CPUs. Of trials that take turns, the
// first keeps the CPUs awake for all.
func awakeEnv(arms []*Arm, t Trial) []string {
	boundElsewhere := func(a *Arm) bool {
		return t.Case < len(a.Grid.Cells) && a.Grid.Cells[t.Case].Case.CPUs != t.GridCase().Case.CPUs
	}
	if slices.ContainsFunc(arms, boundElsewhere) {
		return []string{sentinel.AllCPUsEnv + "=1"}
	}
	return nil
}
