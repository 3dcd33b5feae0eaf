package summary

import (
	"fmt"
	"math"
	"slices"
	"strings"

	"felix/internal/record/runrecord"
	"felix/internal/small/optional"
	"felix/internal/small/phrase"
)

// cost adds the CPU time of a run to the verbose summary: one line by process, and one line per
// delivery.
func (s *summary) cost() {
	if s.run.Rates.WindowNs == 0 {
		return // nothing was delivered
	}
	cpu := tallyCPU(s.run.Processes)
	if len(cpu.knownTexts) == 0 {
		return
	}
	s.costByProcess(cpu)
	s.costPerDelivery(cpu)
}

// cpuTally is the CPU usage of the processes of a run. The totals cover the processes whose CPU
// time is known.
type cpuTally struct {
	totalNs         int64
	contextSwitches float64  // NaN if a process lacks them
	knownTexts      []string // for example "broker 1.20 s, peak 35 MB"
	unknownNames    []string // the processes whose CPU time is not known
}

func tallyCPU(processes []runrecord.Process) cpuTally {
	var cpu cpuTally
	for _, p := range processes {
		if p.Name == runrecord.LinkProcess {
			continue // the simulated network is not part of the system under test
		}
		if p.CPUNs() == nil {
			cpu.unknownNames = append(cpu.unknownNames, p.Name)
			continue
		}
		ns := *p.CPUNs()
		cpu.totalNs += ns
		cpu.contextSwitches += optional.OrNaN(p.Switches())
		text := p.Name + " " + phrase.Seconds(ns)
		if peak := p.PeakBytes(); peak != nil {
			text += fmt.Sprintf(", peak %d MB", *peak/1e6)
		}
		cpu.knownTexts = append(cpu.knownTexts, text+asReported(&p))
	}
	return cpu
}

// asReported marks the figures of a server that has told them itself.
func asReported(p *runrecord.Process) string {
	return phrase.Either(p.Reported != nil, " "+runrecord.ReportedText, "")
}

func (s *summary) costByProcess(cpu cpuTally) {
	parts := slices.Clone(cpu.knownTexts)
	for _, name := range cpu.unknownNames {
		parts = append(parts, name+" ?")
	}
	periodNs := optional.OrZero(s.run.CostNs) // the period over which CPU time was counted
	if periodNs > 0 {
		cores := float64(cpu.totalNs) / float64(periodNs)
		parts = append(parts, fmt.Sprintf("%.2f cores busy for %s", cores, phrase.Seconds(periodNs)))
	}
	s.Line("cost", "CPU %s", strings.Join(parts, "   "))
}

func (s *summary) costPerDelivery(cpu cpuTally) {
	deliveries := float64(s.run.Completed())
	if deliveries == 0 {
		return
	}
	micros := float64(cpu.totalNs) / 1e3 / deliveries
	text := fmt.Sprintf("%.1f us CPU per %s", micros, s.end().Unit)
	if switches := cpu.contextSwitches / deliveries; !math.IsNaN(switches) {
		text = fmt.Sprintf("%.1f us CPU and %.2f context switches per %s", micros, switches, s.end().Unit)
	}
	if seconds, ok := s.cpuSecondsPerGB(); ok {
		text += fmt.Sprintf("   %.1f CPU s per GB %s", seconds, s.run.Case.Outcome())
	}
	if len(cpu.unknownNames) > 0 {
		text += ", without the " + strings.Join(cpu.unknownNames, " and the ")
	}
	s.Line("", "%s", text)
}

// briefCost adds the CPU time per GB to the short summary if that applies, and otherwise the CPU time per delivery. It gives the
// server and the clients apart unless they share a process.
func (s *summary) briefCost() {
	cpu, deliveries := tallyCPU(s.run.Processes), float64(s.run.Completed())
	serverUnknown := s.run.LacksServerCPU()
	clientsUnknown := slices.ContainsFunc(cpu.unknownNames, func(name string) bool { return name != s.run.Server().Name })
	if s.run.Case.RunKind().OnlyDrain || deliveries == 0 || cpu.totalNs == 0 || clientsUnknown {
		return
	}
	perNs, unit, per := 1/1e3/deliveries, "us", "us CPU per "+s.end().Unit
	if seconds, ok := s.cpuSecondsPerGB(); ok {
		perNs, unit, per = seconds/float64(cpu.totalNs), "s", fmt.Sprintf("CPU s per GB %s", s.run.Case.Outcome())
	}
	server := s.run.Server()
	serverNs := optional.OrZero(server.CPUNs())
	rest := perNs * float64(cpu.totalNs-serverNs)
	switch set := optional.OrZero(s.run.ServerSet); {
	case serverUnknown:
		s.Line("cost", "%.1f %s in our clients; that of the server is unknown", rest, per)
	case server.CPUNs() == nil:
		s.Line("cost", "%.1f %s", rest, per)
	default:
		text := fmt.Sprintf("%.1f %s in the server%s, %.1f %s in our clients", perNs*float64(serverNs), per, asReported(server), rest, unit)
		if set.Proxy != "" {
			text += fmt.Sprintf(", %.1f %s in the proxy", perNs*float64(set.EngineCPUNs), unit)
		}
		s.Line("cost", "%s", text)
	}
}

// cpuSecondsPerGB returns the CPU time per GB delivered. The figure applies only to a throughput
// run with a payload; ok is false for other runs, and if the figure is unknown.
func (s *summary) cpuSecondsPerGB() (seconds float64, ok bool) {
	seconds = runrecord.CPUSecondsPerGB.Value(s.run)
	return seconds, s.run.Case.MeasuresThroughput() && !math.IsNaN(seconds)
}

// phases adds what the time of the trial was spent on.
func (s *summary) phases() {
	p := s.run.Phases
	if p == nil {
		return
	}
	seconds := phrase.Seconds
	s.Line("phases", "start %s  warm-up %s  wait %s  measure %s  drain %s  end %s",
		seconds(p.StartNs), seconds(p.WarmupNs), seconds(p.WaitNs), seconds(p.MeasureNs), seconds(p.DrainNs), seconds(p.EndNs))
}
