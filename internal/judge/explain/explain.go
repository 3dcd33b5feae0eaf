package explain

import (
	"cmp"
	"encoding/json"
	"io"
	"slices"

	"felix/internal/judge/causes"
	"felix/internal/judge/contrast"
	"felix/internal/judge/unvaried"
	"felix/internal/record/runrecord"
)

// Schema is the format version of the JSON document.
const Schema = "felix.explain/2"

// Explanation says what changed between two sides.
type Explanation struct {
	Schema string `json:"schema"`
	Run    *Run   `json:"run,omitempty"` // set by OfRuns
	Base   string `json:"base"`          // name of the reference side
	Head   string `json:"head"`          // name of the side compared with it
	Cases  []Case `json:"cells"`         // one per benchmark case, clearest difference first
	// ProfileCommand is the command that takes CPU profiles of both sides; "" if there is none.
	ProfileCommand string `json:"profile"`
	// Overall has the changes that a comparison of two sessions has found over several cases, in sentences.
	Overall []string `json:"overall,omitempty"`
	// Sides is what the text calls the arms base and head.
	Sides contrast.Sides `json:"-"`
}

// Case is the explanation for one benchmark case, that is, for one workload.
type Case struct {
	// What was compared.
	Name       string `json:"name"`
	Base       string `json:"base"` // names of the sides
	Head       string `json:"head"`
	Paired     bool   `json:"paired"`      // whether the trials ran in back-to-back pairs
	BaseTrials int    `json:"base_trials"` // number of trials compared
	HeadTrials int    `json:"head_trials"`
	Throughput bool   `json:"throughput"` // the results are rates, not latencies

	// How the setups of the sides differ.
	SetupDifferences []Difference `json:"differences"`       // in settings, builds and machines
	Unequal          string       `json:"unequal,omitempty"` // in delivery guarantees

	// Unvaried has the conditions that differ although the user has not varied them. No other cause is then looked for.
	Unvaried unvaried.Differences `json:"unvaried,omitempty"`

	// MeasuringChanged is set if Effects lacks a result because an older bench has distorted it on one side.
	MeasuringChanged bool `json:"measuring_changed,omitempty"`

	// OnlyServersDiffer is set if both sides run the same clients against different servers. The clients are then never
	// named as a cause, and only the server's CPU profiles are used.
	OnlyServersDiffer bool `json:"only_servers_differ,omitempty"`
	// ServerUnprofiled says what was missing to name the functions of a server that is a program of its own.
	ServerUnprofiled string `json:"server_unprofiled,omitempty"`

	// Step 1: how the results differ.
	Effects []Effect `json:"effects"` // one per result, such as p50 and p99
	Invalid *Invalid `json:"invalid"` // nil if both sides have about as many invalid trials

	// Needs says which ingredients of a crowded case the regression needs.
	Needs []Need `json:"needs,omitempty"`

	// Episodes is set if a percentile above the median has changed, and all trials have looked for episodes.
	Episodes *EpisodeSides `json:"episodes,omitempty"`

	// Step 2: what is responsible. The bottlenecks are known only for a rate that changed.
	Where          []Change       `json:"where"`     // places that can account for the effect, most likely first
	BaseBottleneck *causes.Common `json:"base_busy"` // nil unless most trials have one
	HeadBottleneck *causes.Common `json:"head_busy"` // likewise
	Code           *Code          `json:"code"`      // functions whose CPU time changed; nil without CPU profiles

	// Site is the function that accounts for a change in memory. It is nil unless the profiles show one.
	Site *Site `json:"site,omitempty"`

	// Parts divides the change of the metric PartsOf by what the time is spent on. It is empty unless a time has changed.
	Parts   []Part           `json:"parts,omitempty"`
	PartsOf runrecord.Metric `json:"parts_of,omitempty"`

	// ServerCPU is the server's CPU time per delivery. It is nil unless OnlyServersDiffer is set and the time is known.
	ServerCPU *Change `json:"server_cpu,omitempty"`

	// Switches has the context switches of each process, whether they differ or not.
	Switches []Switches `json:"switches,omitempty"`

	// Step 3: the quantities that are not in Where.
	Moved   []Change `json:"moved"`   // changed significantly
	Same    []Change `json:"same"`    // shown to be unchanged
	Unclear []Change `json:"unclear"` // need more trials

	TakeProfiles []string `json:"take_profiles,omitempty"` // commands that would profile this case

	Overload *Overload `json:"-"` // nil unless head fell behind for a known reason

	Trials   *Trials `json:"-"` // nil for a single run
	WorkUnit string  `json:"-"` // unit of work for CPU times: "delivery" or "MB"

	baseProfiles, headProfiles []Profile // those that Code compares
}

// Certain reports whether any result of the case changed significantly.
func (c *Case) Certain() bool {
	return slices.ContainsFunc(c.Effects, func(e Effect) bool { return e.Established })
}

// Explained reports whether the case has any statistically significant finding: a result, a place
// or invalid trials.
func (c *Case) Explained() bool { return c.Certain() || len(c.Where) > 0 || c.Invalid != nil }

// WorthProfiling reports whether CPU profiles of further pairs can add to the explanation. They cannot explain an unpaired
// case, which in an A/B session compares head's slow trials with its fast trials.
func (c *Case) WorthProfiling() bool { return c.Paired && c.Explained() && len(c.Unvaried) == 0 }

// find returns the change of the named quantity at the given place, or nil if there is none.
func (c *Case) find(name, at string) *Change {
	for _, list := range [][]Change{c.Where, c.Moved, c.Same, c.Unclear} {
		if i := slices.IndexFunc(list, func(x Change) bool { return x.Name == name && x.At == at }); i >= 0 {
			return &list[i]
		}
	}
	return nil
}

// Explain compares two sides, case by case. base and head are their names.
func Explain(base, head string, cases []Trials) *Explanation {
	var allCases []Case
	for i := range cases {
		allCases = append(allCases, newCase(&cases[i], base, head))
	}
	setEffectFindings(allCases)
	for i := range allCases {
		if len(allCases[i].Unvaried) > 0 {
			continue
		}
		allCases[i].findCauses(&cases[i], len(cases))
		allCases[i].divideChange()
		allCases[i].Site = allCases[i].findSite()
		allCases[i].dropContradicted()
		if allCases[i].tailChanged() {
			allCases[i].Episodes = cases[i].episodes()
		}
	}
	slices.SortStableFunc(allCases, func(a, b Case) int { return cmp.Compare(b.sortScore(), a.sortScore()) })
	return &Explanation{Schema: Schema, Base: base, Head: head, Cases: allCases}
}

// newCase returns a case with everything that does not depend on the findings of the effects.
func newCase(t *Trials, base, head string) Case {
	c := Case{
		Name:              t.Name,
		Base:              cmp.Or(t.BaseName, base),
		Head:              cmp.Or(t.HeadName, head),
		Paired:            t.Paired,
		BaseTrials:        len(t.Base),
		HeadTrials:        len(t.Head),
		Throughput:        t.Case.MeasuresRate(),
		SetupDifferences:  t.differences(),
		MeasuringChanged:  !t.measuredAlike(t.Case.ComparedMetrics()...),
		Effects:           t.effects(),
		Invalid:           t.invalid(),
		OnlyServersDiffer: t.onlyServersDiffer(),
		Trials:            t,
	}
	c.Unequal = t.unequalPromises(c.Base, c.Head)
	if c.Unvaried = unvaried.Find(unvaried.SideOf(c.Base, t.Base), unvaried.SideOf(c.Head, t.Head)); len(c.Unvaried) > 0 {
		return c
	}
	c.Needs, c.Switches = t.needs(), t.switches(c.OnlyServersDiffer)
	c.TakeProfiles, c.ServerUnprofiled = t.TakeProfiles, t.serverUnprofiled()
	c.baseProfiles, c.headProfiles = t.BaseProfiles, t.HeadProfiles
	if c.OnlyServersDiffer {
		c.baseProfiles, c.headProfiles = serverProfiles(t.BaseProfiles), serverProfiles(t.HeadProfiles)
	}
	if c.Code = compareProfiles(c.baseProfiles, c.headProfiles); c.Code != nil && !c.OnlyServersDiffer {
		c.Code.Unprofiled = t.unprofiled()
	}
	if len(t.Head) > 0 {
		_, c.WorkUnit = workOf(t.Head[0])
	}
	return c
}

// sortScore ranks the case by how clearly its sides differ. An excess of invalid trials on one side
// weighs most, then an effect that has failed a gate, then a broken limit or the change that the verdict begins with,
// then any significant effect, then a significant place. The signal-to-noise ratio of
// the effects breaks ties.
func (c *Case) sortScore() float64 {
	const (
		invalidWeight = 1e9
		failedWeight  = 1e7
		limitWeight   = 3e6
		effectWeight  = 1e6
		placeWeight   = 1e3
	)
	score := 0.0
	for i := range c.Effects {
		effectScore := c.Effects[i].signalToNoise
		if c.Effects[i].Established {
			effectScore += effectWeight
		}
		if c.Effects[i].failed {
			effectScore += failedWeight
		}
		score = max(score, effectScore)
	}
	if len(c.Trials.BrokenLimits) > 0 || c.Trials.Headlined && c.Certain() {
		score += limitWeight
	}
	if c.Invalid != nil {
		score += invalidWeight
	}
	if len(c.Where) > 0 {
		score += placeWeight
	}
	return score
}

// WriteJSON writes the explanation as one JSON document, including the details that the text omits.
func (x *Explanation) WriteJSON(w io.Writer) error {
	e := json.NewEncoder(w)
	e.SetEscapeHTML(false)
	e.SetIndent("", "  ")
	return e.Encode(x)
}
