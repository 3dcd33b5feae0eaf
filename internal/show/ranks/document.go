// Package ranks lays out a ranking of servers as one document, for the terminal, Markdown and the top of a page.
package ranks

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"felix/internal/judge/bycase"
	"felix/internal/judge/evidence"
	"felix/internal/judge/proviso"
	"felix/internal/judge/rank"
	"felix/internal/judge/unvaried"
	"felix/internal/judge/verdict"
	"felix/internal/record/runrecord"
	"felix/internal/show/doc"
	"felix/internal/small/phrase"
)

// Headline says who is first, and by what.
func Headline(r *rank.Ranking) string {
	if r.OfLevels() { // a weaker guarantee is then the price of a gain, and no flaw of the comparison
		return cmp.Or(bestLevels(r), winner(r))
	}
	return winner(r) + phrase.Either(len(r.Unequal) > 0, runrecord.UnequalSuffix, "")
}

// winner is the Headline without its warning.
func winner(r *rank.Ranking) string {
	var first []string
	for _, s := range r.Ranked() {
		if s.Rank == 1 {
			first = append(first, s.Provisos.After(s.Name))
		}
	}
	by := "by " + r.Metric.Info().PlainName + " after " + phrase.Count(r.Rounds, "round")
	if r.Objective != "" {
		by = "by capacity at " + r.Objective
	}
	switch {
	case len(first) == 0:
		return "No " + noun(r) + " can be ranked"
	case r.Servers[0].Provisional:
		return "Too few trials to name the best " + noun(r) + " " + by
	case roundsNeeded(r.PairsWithin(1)) > 0:
		return "Too few rounds to name the best " + noun(r) + " " + by
	case len(r.Ranked()) == 1:
		return "Only " + first[0] + " can be ranked " + by
	case len(first) == 1:
		return first[0] + " is first " + by
	}
	return phrase.List(first) + " share the first rank " + by
}

// Document lays out the ranking.
func Document(r *rank.Ranking) doc.Document {
	headline := doc.Headline{Text: Headline(r)}
	if code := r.ExitCode(); code != 0 {
		headline.Text += fmt.Sprintf(" (exit code %d)", code)
	}
	var details doc.Facts
	add(&details, "ranks", method(r), false)
	add(&details, "guarantees", eachServer(r, func(s *rank.Server) string { return s.Promise.String() }), false)
	add(&details, "settings", eachServer(r, func(s *rank.Server) string { return strings.Join(s.Changed, " ") }), false)
	return doc.Document{
		headline, doc.List(Reasons(r)), table(r), doc.Paragraph(legend(r)), facts(r),
		doc.Details{Title: "How the ranks were decided", Blocks: doc.Document{details, pairsTable(r)}},
	}
}

func add(facts *doc.Facts, label, text string, minor bool) {
	if text != "" {
		*facts = append(*facts, doc.Fact{Label: label, Text: text, Minor: minor})
	}
}

// facts returns what belongs below the table. A full screen keeps the limits.
func facts(r *rank.Ranking) (facts doc.Facts) {
	for _, l := range r.Spec.Limits {
		add(&facts, "limit", whoKeeps(r, l.Text), false)
	}
	note := func(label, text string) { add(&facts, label, text, true) }
	note("anomalies", eachServer(r, anomalyCounts))
	for _, tie := range ties(r) {
		note("tie", tie)
	}
	note("warning", eachServer(r, func(s *rank.Server) string { return s.Warnings }))
	note("set aside", eachServer(r, func(s *rank.Server) string {
		text := spoiltText(s.SetAside)
		return phrase.Either(s.Standing != rank.Ranked && text == whyLast(r, s), "", text)
	}))
	note("slow", slowTrials(r))
	note("bottleneck", eachServer(r, func(s *rank.Server) string { return s.Bottleneck.Name() }))
	if !r.OfLevels() { // whose user has changed them
		note("changed", changedSettings(r))
	}
	if names := rank.NamesOf(r.Ranked(), func(s *rank.Server) bool { return s.Arm.OneProcess }); len(names) > 0 {
		note("note", "one process served all trials of "+phrase.List(names)+", and another start may differ")
	}
	return facts
}

// changedSettings counts the settings in which each server differs from how it is shipped.
func changedSettings(r *rank.Ranking) string {
	var counts []string
	for i := range r.Servers {
		if s := &r.Servers[i]; len(s.Changed) > 0 {
			counts = append(counts, fmt.Sprintf("%d of %s", len(s.Changed), s.Name))
		}
	}
	return phrase.Either(len(counts) > 0, "settings that are not as shipped: "+phrase.List(counts)+" (-v lists them)", "")
}

// eachServer joins the texts that are not empty, each after the name of its server.
func eachServer(r *rank.Ranking, text func(*rank.Server) string) string {
	var parts []string
	for i := range r.Servers {
		if t := text(&r.Servers[i]); t != "" {
			parts = append(parts, r.Servers[i].Name+": "+t)
		}
	}
	return strings.Join(parts, ". ")
}

func anomalyCounts(s *rank.Server) string {
	var parts []string
	for _, a := range s.Anomalies {
		if a.Count > 0 {
			parts = append(parts, string(a.Kind)+" "+a.Tally().String())
		}
	}
	return strings.Join(parts, ", ")
}

// whoKeeps returns "p99 < 5ms is kept by a and b; broken by c (...)", or "" if no server was held to the limit.
func whoKeeps(r *rank.Ranking, limit string) string {
	names := map[evidence.Outcome][]string{}
	for i := range r.Servers {
		for _, l := range r.Servers[i].Limits {
			if l.Limit == limit {
				names[l.Answer] = append(names[l.Answer], r.Servers[i].Name+phrase.Either(l.Answer == evidence.Pass, "", " ("+l.Shown+")"))
			}
		}
	}
	var parts []string
	add := func(answer evidence.Outcome, words string) {
		if len(names[answer]) > 0 {
			parts = append(parts, words+phrase.List(names[answer]))
		}
	}
	add(evidence.Pass, "kept by ")
	add(evidence.Fail, "broken by ")
	add(evidence.CannotJudge, "not judged for ")
	return phrase.Either(len(parts) > 0, limit+" is "+strings.Join(parts, "; "), "")
}

// ties says of each shared rank what the data show of its servers.
func ties(r *rank.Ranking) (sentences []string) {
	ranked := r.Ranked()
	for i := range ranked {
		shared := ranked[i].Rank
		within := r.PairsWithin(shared)
		if shared != i+1 || len(within) == 0 || ranked[i].Provisional {
			continue
		}
		text := phrase.List(rank.NamesOf(ranked, func(s *rank.Server) bool { return s.Rank == shared }))
		var apart []string
		for _, p := range within {
			if p.IsApart() {
				apart = append(apart, p.First+" is better than "+p.Second)
			}
		}
		switch needed := roundsNeeded(within); {
		case needed > 0:
			text = fmt.Sprintf("%s are too few to put %s in order; --trials %d is likely to do", phrase.Count(r.Rounds, "round"), text, needed)
		case len(apart) > 0:
			text += " cannot be divided into ranks, although " + phrase.List(apart)
		case slices.ContainsFunc(within, rank.Pair.IsOpen):
			text += " cannot be told apart by these trials, which does not show that they are equal"
		default:
			text += fmt.Sprintf(" are within %.4g %% of each other", 100*r.Margin().Pass)
		}
		sentences = append(sentences, text)
	}
	return sentences
}

// roundsNeeded returns the most rounds that one of the pairs needs, or 0.
func roundsNeeded(pairs []rank.Pair) (most int) {
	for _, p := range pairs {
		most = max(most, p.RoundsNeeded)
	}
	return most
}

// slowTrials names each server that has more slow trials than another, with the best such other one.
func slowTrials(r *rank.Ranking) string {
	var parts []string
	for _, s := range r.Ranked() {
		if i := slices.IndexFunc(r.Pairs, func(p rank.Pair) bool { return p.Slow != nil && p.Slow.Server == s.Name }); i >= 0 {
			slow := r.Pairs[i].Slow
			parts = append(parts, fmt.Sprintf("%s in %d of %s, %s in %d", s.Name, slow.Head, phrase.Count(slow.N, "trial"), slow.Other, slow.Base))
		}
	}
	return strings.Join(parts, "; ")
}

// method says what the ranks and the columns mean.
func method(r *rank.Ranking) string {
	text := fmt.Sprintf("ranks differ by significantly more than %.4g %%. CPU is the server's time for each published message, RSS is its "+
		"peak memory, and threads are %s", 100*r.Margin().Fail, unvaried.ThreadsLegend)
	startedOnce := slices.ContainsFunc(r.Servers, func(s rank.Server) bool { return s.Arm.OneProcess })
	if r.Objective == "" && r.Rounds > 0 && !startedOnce {
		text += ". " + verdict.CanMiss(r.Rounds)
	}
	return text
}

// legend explains the figures and the marks that the table has.
func legend(r *rank.Ranking) string {
	if !slices.ContainsFunc(r.Servers, func(s rank.Server) bool { return s.Main.Known() }) {
		return ""
	}
	text := fmt.Sprintf("medians of n=%d trials", r.Rounds)
	switch {
	case r.Objective != "":
		text = "the highest rate that kept the limit in a search of n trials, and the figures at that rate"
	case trialsDiffer(r):
		text = "medians of n trials"
	}
	parts := []string{text}
	explain := func(meaning string, applies func(rank.Server) bool) {
		if slices.ContainsFunc(r.Servers, applies) {
			parts = append(parts, meaning)
		}
	}
	explain(runrecord.ReportedText+" is the server's own figure, not comparable with one without that mark",
		func(s rank.Server) bool { return s.CPU.Reported || s.Memory.Reported })
	explain("* is the range of too few trials", func(s rank.Server) bool { return s.Main.Range && s.Main.N > 1 })
	explain(">= means that no trial has shown the server to fail", func(s rank.Server) bool { return s.Main.AtLeast })
	explain(bycase.ObscuredText+" means that "+bycase.MarkObscured.Words(), func(s rank.Server) bool { return s.Main.Obscured || s.Tail.Obscured })
	var provisos proviso.Set
	for i := range r.Servers {
		provisos = provisos.Plus(r.Servers[i].Provisos)
	}
	for _, kind := range provisos.Kinds() {
		parts = append(parts, "("+kind.Mark()+") means that "+kind.Meaning())
	}
	return strings.Join(parts, "; ")
}

var pairOutcomes = map[verdict.Outcome]string{
	verdict.Fail: "apart", verdict.Pass: "alike", verdict.Inconclusive: "undecided", verdict.CannotJudge: "too few trials",
}

func pairsTable(r *rank.Ranking) doc.Table {
	t := doc.Table{Columns: []doc.Column{{Heading: "servers"}, {Heading: "ratio [interval]"}, {Heading: "p"}, {Heading: "finding"}, {Heading: "ranks"}}}
	if r.Objective == "" && len(r.Pairs) > 0 {
		t.Title = fmt.Sprintf("tests: p is corrected for %d tests (Holm), which share the level %.3g", r.Tests(), r.Spec.Alpha)
	}
	for _, p := range r.Pairs {
		columns := []string{ratioWithInterval(p.Cell), phrase.PValue(float64(p.P)), string(p.Finding()), pairOutcomes[p.Outcome]}
		t.Rows = append(t.Rows, append([]string{p.Second + " / " + p.First}, columns...))
	}
	return t
}
