package report

import (
	"bytes"
	"cmp"
	"fmt"
	"os"
	"path/filepath"
	"slices"

	"felix/analysis/internal/load"
	"felix/analysis/internal/view"
	"felix/internal/judge/explain"
	"felix/internal/machine/cputime"
	"felix/internal/record/runrecord"
	"felix/internal/record/store"
	"felix/internal/small/optional"
	"felix/internal/small/phrase"
)

// Profile says where the CPU time of the server goes. It opens the page of a profiled run.
type Profile struct {
	Size      string
	Purposes  []ProfileShare // the largest first
	Functions []ProfileShare
	Unranked  string // says why the list is short; "" if it is full
	Flame     FlameGraph

	runs []view.Run // whose profiles are added up
}

// ProfileShare is a part of the CPU time.
type ProfileShare struct {
	Name, Share string
	Percent     float64 // of the largest part, for the length of its bar
	Shade       string  // CSS class
}

// addProfile leads the page with the server's CPU profile, if it is that of one session of latencydemo. Of several profiled cases
// it takes the latest. A profile that cannot be read is left out.
func (sr *Report) addProfile(p *Page, say load.Say) {
	s := sr.sessions[0]
	if len(sr.sessions) > 1 || s.Session.Kind != store.SessionKindSingle {
		return
	}
	var sums cputime.Report
	var profiles []explain.Profile
	var runs []view.Run
	for _, run := range slices.Backward(slices.SortedFunc(slices.Values(s.Runs), func(a, b view.Run) int { return a.Line - b.Line })) {
		file := filepath.Join(s.Session.RunDir(run.ID), explain.ServerProcess+cputime.Suffix)
		if len(runs) > 0 && run.Name != runs[0].Name {
			continue
		}
		content, err := os.ReadFile(file)
		if err != nil {
			continue
		}
		if _, err := sums.Add(cputime.Source{}, bytes.NewReader(content)); err != nil {
			say("left out: %s: %v", file, err)
			continue
		}
		runs, profiles = append(runs, run), append(profiles, explain.Profile{File: file, Work: 1})
	}
	if len(sums.Processes) == 0 || sums.Processes[0].Total.CPU == 0 {
		return
	}
	root, err := explain.CallTree(profiles)
	if err != nil {
		say("left out: %v", err)
		return
	}
	server := sums.Processes[0]
	p.Profile = profileOfServer(server, sums.Groups())
	p.Profile.runs, p.Profile.Flame = runs, drawProfile(root, server.Total)
	if len(runs) > 1 {
		p.Profile.Size += ", from " + phrase.Count(len(runs), "trial")
	}
	if name := sr.ownPart(runs[0].Name); len(s.Cells) > 1 && name != "" {
		p.Profile.Size += ", with " + name
	}
	if p.Tone == Plain && server.Total.Samples >= minSamplesForVerdict { // bad news comes first
		p.Verdict, p.Trust = profileVerdict(p.Profile.Purposes[0]), asSentence(p.Verdict)+" "+p.Trust
		p.Title = p.Verdict + " · " + s.DirName()
	}
}

// minSamplesForVerdict tells the largest share to about 10 points.
const minSamplesForVerdict = 100

func profileVerdict(largest ProfileShare) string {
	return fmt.Sprintf("The server spends %s of its CPU time on %s", largest.Share, largest.Name)
}

func profileOfServer(server *cputime.Process, groups []cputime.Group) *Profile {
	const maxPurposes = 12 // the rest are added up, so that the flame graph begins on the first screen
	samples := server.Total.Samples
	profile := &Profile{Size: cputime.Size(samples)}
	groups = slices.DeleteFunc(slices.Clone(groups), func(g cputime.Group) bool { return server.ByGroup[g].CPU == 0 })
	shareOf := func(g cputime.Group) float64 { return server.Share(*server.ByGroup[g]) }
	slices.SortStableFunc(groups, func(a, b cputime.Group) int { return cmp.Compare(shareOf(b), shareOf(a)) })
	part := func(name string, share float64, g cputime.Group) ProfileShare {
		return ProfileShare{name, cputime.Percent(share, samples), min(100, 100*share/shareOf(groups[0])), shadeOfPurpose(g)}
	}
	rest := 0.0
	for i, g := range groups {
		if i < maxPurposes-1 || len(groups) == maxPurposes {
			profile.Purposes = append(profile.Purposes, part(string(g), shareOf(g), g))
		} else {
			rest += shareOf(g)
		}
	}
	if rest > 0 {
		profile.Purposes = append(profile.Purposes, part(phrase.Count(len(groups)-len(profile.Purposes), "smaller purpose"), rest, ""))
	}
	for _, f := range server.Top(maxPurposes) {
		profile.Functions = append(profile.Functions, part(phrase.Cut(phrase.Function(f.Function), maxFlameName), f.Share, f.Group))
	}
	switch n := len(profile.Functions); {
	case n == 0:
		profile.Unranked = asSentence(cputime.Unranked)
	case n < maxPurposes:
		profile.Unranked = fmt.Sprintf("No other has the %d samples that a rank needs.", cputime.RankedSamples)
	}
	return profile
}

// addTopFunctions says which functions took most of the server's CPU time in a run whose profile the page does not show.
func (run *Run) addTopFunctions(r *runrecord.Record, shown *Profile) {
	top := r.TopFunctions
	if top == nil || slices.ContainsFunc(optional.OrZero(shown).runs, func(other view.Run) bool { return other.ID == r.RunID }) {
		return
	}
	var shares []string
	for _, f := range top.Functions {
		if cputime.Ranks(f.Share, top.Samples) {
			shares = append(shares, fmt.Sprintf("%s (%s)", phrase.Function(f.Name), cputime.Percent(f.Share, top.Samples)))
		}
	}
	text := "In the server's CPU profile, " + cputime.Unranked
	if len(shares) > 0 {
		text = "The top functions of the server, by CPU time, are " + phrase.List(shares)
	}
	run.Summary = append(run.Summary, text+"; "+cputime.Size(top.Samples)+".")
}
