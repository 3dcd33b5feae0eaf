package options

import (
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"
	"time"

	"felix/internal/cli/caseflags"
	"felix/internal/felix/settings"
	"felix/internal/plan/workload"
	"felix/internal/record/runrecord"
	"felix/internal/show/display"
	"felix/latencydemo/driver"
	"felix/latencydemo/internal/summary"
	"felix/latencydemo/internal/trial/runplan"
)

// PrintDryRun implements --dry-run: it prints the workload that would be measured, with all settings.
// With --against, it also names the probe, the minimal stand-in for the broker to compare with.
func (o *Options) PrintDryRun(w io.Writer, plan *runplan.Plan, probe workload.Case) {
	if o.JSONToStdout() {
		described := plan.Describe()
		described.Warnings, described.LongestNs = plan.Warnings.Texts(), int64(plan.Times().Longest())
		_ = json.NewEncoder(w).Encode(described) // Main checks whether stdout could be written
		return
	}
	// Write everything at once. If the reader exits early, as head(1) does, a second write would raise SIGPIPE.
	var b strings.Builder
	o.Target.WriteReading(&b)
	caseflags.WriteReading(&b, o.Flags, o.Reading)
	printPlan(&b, plan)
	if o.Against != workload.ProbeNone {
		fmt.Fprintf(&b, "against    %s\n", probe.Key())
	}
	fmt.Fprint(w, b.String())
}

// printPlan prints the workload, its sizes, and each setting with its source.
func printPlan(w io.Writer, p *runplan.Plan) {
	described := p.Describe()
	fmt.Fprintf(w, "case       %s\n", p.Case.Key())
	if path := p.Description.Path; path != nil {
		fmt.Fprintf(w, "path       %s\n", path)
	}
	fmt.Fprintf(w, "kind       %s\n", p.Case.LatencyKind())
	fmt.Fprintf(w, "lossless   %s\n", p.Lossless)
	if described.Promise != nil {
		fmt.Fprintf(w, "guarantee  %s\n", described.Promise)
	}
	fmt.Fprintf(w, "sizes      %s\n", sizesText(&p.Sizes))
	fmt.Fprintf(w, "at most    %s\n", limitsText(p.Times()))
	for _, text := range p.Warnings.Texts() {
		fmt.Fprintf(w, "warning    %s\n", text)
	}
	if p.Case.System != workload.SystemFelix { // the settings of our own broker do not apply
		printSystemSettings(w, described.Config.System, p.Description.Settings)
		return
	}
	if p.Case.Probe != workload.ProbeNone {
		fmt.Fprintf(w, "probe      %s\n", summary.ProbeText(&p.Case))
	}
	printFelixSettings(w, p)
}

// settingFormat formats the section, key, value and source of a setting.
const settingFormat = "%-10s %s = %v  (%s)\n"

// printSystemSettings prints the settings of a third-party messaging system, each with its meaning and its choices.
func printSystemSettings(w io.Writer, values map[string]runrecord.Setting, meanings map[string]driver.Setting) {
	const indent = "             "
	for _, key := range slices.Sorted(maps.Keys(values)) {
		fmt.Fprintf(w, settingFormat, "system", key, values[key].Value, values[key].From)
		help := meanings[key].Help
		if choices := meanings[key].Values; len(choices) > 0 {
			help = strings.TrimSpace(help + " [" + strings.Join(choices, "|") + "]")
		}
		if help != "" {
			fmt.Fprintln(w, strings.Join(display.Wrap(indent+help, display.Columns, indent), "\n"))
		}
	}
}

// printFelixSettings prints our own settings, and then the environment variables that change them.
func printFelixSettings(w io.Writer, p *runplan.Plan) {
	for _, section := range settingSections(p.Case) {
		values := p.Settings.Sections[section]
		for _, key := range slices.Sorted(maps.Keys(values)) {
			fmt.Fprintf(w, settingFormat, section, key, values[key].Value, values[key].From)
		}
	}
	for _, key := range settings.Keys() {
		fmt.Fprintf(w, "variable   %s sets %s %s: %s\n", key.Env, key.Section, key.Name, key.Help)
	}
}

// settingSections returns the sections of the settings that apply to c.
func settingSections(c workload.Case) []string {
	if c.Probe == workload.ProbeNone {
		return []string{"broker", "client", "transport"}
	}
	// A probe has no broker and no client to configure.
	if c.Transport == workload.TransportQUIC {
		return []string{"transport"}
	}
	return nil
}

// sizesText formats the message counts, idle timeout, seed and duration of a run.
func sizesText(s *runplan.Sizes) string {
	total := "auto"
	if s.Total > 0 {
		total = fmt.Sprint(s.Total)
	}
	warmup := "auto"
	if s.WarmupTime > 0 {
		warmup = s.WarmupTime.String()
	} else if s.Warmup >= 0 {
		warmup = fmt.Sprint(s.Warmup)
	} else if s.ColdTime > 0 {
		warmup = s.ColdTime.String() + " + auto"
	}
	text := fmt.Sprintf("total %s, warm-up %s, idle timeout %v, seed %d", total, warmup, s.IdleTimeout, s.Seed)
	if s.Duration > 0 {
		text += fmt.Sprintf(", duration %v", s.Duration)
	}
	return text
}

// limitsText says how long a trial and its phases can take if the server is slow. It rounds up to minutes.
func limitsText(t runplan.Times) string {
	minutes := func(d time.Duration) string {
		return strings.TrimSuffix((d + time.Minute - 1).Truncate(time.Minute).String(), "0s")
	}
	text := fmt.Sprintf("%s a trial: warm-up %s, measurement %s, drain %s",
		minutes(t.Longest()), minutes(t.Warmup.Limit+t.WarmupDrain.Limit), minutes(t.Measure.Limit), minutes(t.Drain.Limit))
	if t.FinalRead.Limit > 0 {
		text += ", final read " + minutes(t.FinalRead.Limit)
	}
	return text + ", rest " + minutes(t.Start.Limit+t.End.Limit)
}
