package ranks

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"felix/internal/judge/rank"
	"felix/internal/record/runrecord"
	"felix/internal/small/phrase"
)

// This file words a ranking of the settings of one server.

// noun returns what the ranking puts in order.
func noun(r *rank.Ranking) string { return phrase.Either(r.OfLevels(), "setting", "server") }

// bestLevels returns "a and b are fastest, at about 205 us; c takes 5.0 times as long", or "" if the ranks do not say that much.
func bestLevels(r *rank.Ranking) string {
	ranked := r.Ranked()
	if len(ranked) < 2 || ranked[0].Provisional || !r.Metric.HigherIsBetter() && r.Metric.Unit() != "ns" {
		return ""
	}
	end := slices.IndexFunc(ranked, func(s rank.Server) bool { return s.Rank > 1 })
	switch within := r.PairsWithin(1); {
	case end > 0:
		verb := phrase.Either(end == 1, " is", " are")
		return namesOf(ranked[:end]) + verb + " fastest, " + figureOfAll(r, ranked[:end]) + "; " + distance(r, ranked[end:])
	case roundsNeeded(within) > 0:
		return ""
	case slices.ContainsFunc(within, func(p rank.Pair) bool { return p.IsOpen() || p.IsApart() }):
		return "No setting is shown to be fastest: " + namesOf(ranked) + " are " + figureOfAll(r, ranked)
	}
	return fmt.Sprintf("%s are within %.4g %% of each other, %s", namesOf(ranked), 100*r.Margin().Pass, figureOfAll(r, ranked))
}

// namesOf lists a few levels, and counts more.
func namesOf(levels []rank.Server) string {
	const most = 3
	names := phrase.Each(levels, func(s rank.Server) string { return s.Provisos.After(s.Name) })
	if len(names) > most {
		return fmt.Sprintf("%s and %d more", strings.Join(names[:most-1], ", "), len(names)-most+1)
	}
	return phrase.List(names)
}

// figureOfAll returns "at about 205 us", or a range if one figure would not do for all the levels.
func figureOfAll(r *rank.Ranking, levels []rank.Server) string {
	var figures []float64
	var obscured, atLeast bool
	for _, s := range levels {
		figures, obscured, atLeast = append(figures, float64(s.Main.Median)), obscured || s.Main.Obscured, atLeast || s.Main.AtLeast
	}
	low, high := slices.Min(figures), slices.Max(figures)
	unit := phrase.UnitOf(r.Metric.Unit(), low)
	number := func(v float64) string { // the table has the exact figures
		rounded, _ := strconv.ParseFloat(strconv.FormatFloat(v, 'g', 3, 64), 64)
		return strings.TrimSuffix(unit.Number(rounded), ".0")
	}
	text := "at about " + number((low+high)/2) + " " + unit.Name
	switch {
	case obscured:
		text = "at " + number(high) + " " + unit.Name + " or less"
	case atLeast:
		text = "at " + number(low) + " " + unit.Name + " or more"
	case high > low*(1+r.Margin().Pass):
		text = "at " + number(low) + " to " + number(high) + " " + unit.Name
	}
	return text + phrase.Either(r.Objective == "", "", " with "+r.Objective)
}

// distance says how far the levels are behind the best.
func distance(r *rank.Ranking, levels []rank.Server) string {
	var ratios []float64
	for _, s := range levels {
		ratios = append(ratios, s.Ratio.Ratio)
	}
	low, high := slices.Min(ratios), slices.Max(ratios)
	verb, suffix := "take", " times as long"
	number := func(ratio float64) string { return fmt.Sprintf(phrase.Either(ratio < 10, "%.1f", "%.0f"), ratio) }
	switch {
	case r.Metric.HigherIsBetter():
		verb, suffix = "achieve", " % of that"
		number = func(ratio float64) string { return fmt.Sprintf("%.2g", 100*min(ratio, 0.99)) }
	case high < 1.5:
		suffix = " % longer"
		number = func(ratio float64) string { return fmt.Sprintf("%.0f", 100*(ratio-1)) }
	}
	if len(levels) > 2 {
		amounts := phrase.Distinct([]string{number(low), number(high)})
		return fmt.Sprintf("the other %d %s %s%s", len(levels), verb, strings.Join(amounts, " to "), suffix)
	}
	return namesOf(levels) + " " + verb + phrase.Either(len(levels) == 1, "s ", " ") + phrase.List(phrase.Distinct(phrase.Each(ratios, number))) + suffix
}

// meaningsOfAcks says what an ack tells of a message.
var meaningsOfAcks = map[string]string{
	runrecord.AckReceived:         "is in memory",
	runrecord.AckOnce:             "is in memory, and is delivered once",
	runrecord.AckStored:           "is in a file, but maybe not on the disk",
	runrecord.AckSynced:           "is on the disk",
	runrecord.AckReplicated:       "is in files of two servers",
	runrecord.AckReplicatedSynced: "is on the disks of two servers",
}

// promisesOfLevels says what each level promises, as far as they differ.
func promisesOfLevels(r *rank.Ranking) (sentences []string) {
	acks := rank.GroupsOf(r.Servers, promiseOfAck)
	for _, g := range acks {
		if len(acks) > 1 {
			sentences = append(sentences, phrase.List(g.Servers)+phrase.Either(len(g.Servers) == 1, " promises ", " promise ")+g.Value)
		}
	}
	for _, u := range r.Unequal {
		if u.Aspect != rank.Acks {
			sentences = append(sentences, "the settings differ in "+u.Aspect+": "+groupsText(u))
		}
	}
	return sentences
}

// promiseOfAck completes "promises". It returns "" if that is not known.
func promiseOfAck(s *rank.Server) string {
	if s.Promise == nil || s.Promise.Ack == "" {
		return ""
	}
	text := "nothing, because it has no acks"
	if ack := s.Promise.Ack; ack != runrecord.AckNone {
		text = "that an acked message " + cmp.Or(meaningsOfAcks[ack], "is "+ack) + phrase.Either(s.Promise.AckAssumed, " (assumed)", "")
	}
	if period := s.SyncPeriod(); period > 0 {
		text += "; it syncs every " + durationText(period)
	}
	return text
}

// durationText returns a duration as a flag takes it, without the zeros of "2m0s".
func durationText(d time.Duration) string {
	if d >= time.Minute && d%time.Minute == 0 {
		return fmt.Sprintf("%dm", d/time.Minute)
	}
	return d.String()
}
