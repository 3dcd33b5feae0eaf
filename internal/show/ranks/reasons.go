package ranks

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"felix/internal/judge/gate"
	"felix/internal/judge/rank"
	"felix/internal/judge/stat"
	"felix/internal/plan/workload"
	"felix/internal/record/finding"
	"felix/internal/record/runrecord"
	"felix/internal/small/phrase"
)

// Reasons returns what a reader must know before the table.
func Reasons(r *rank.Ranking) []string {
	promises := unequalPromises
	if r.OfLevels() {
		promises = promisesOfLevels
	}
	return slices.Concat(lastPlaces(r), promises(r), r.Conditions, amounts(r), doubts(r))
}

var lastPlaceWords = map[rank.Standing]string{
	rank.Dropping:   "comes last, because it drops messages",
	rank.NoCapacity: "comes last, because it keeps the limit at no rate that was tried",
	rank.Overloaded: "comes last, because it cannot carry the load",
	rank.Faulty:     "comes last, because it has a fault",
	rank.Unmeasured: "has no rank, because it could not be measured",
}

func lastPlaces(r *rank.Ranking) (sentences []string) {
	for _, s := range r.Servers[len(r.Ranked()):] {
		sentences = append(sentences, fmt.Sprintf("%s %s: %s", s.Name, lastPlaceWords[s.Standing], whyLast(r, &s)))
	}
	return sentences
}

// whyLast says why a server is not ranked.
func whyLast(r *rank.Ranking, s *rank.Server) string {
	switch {
	case s.Reason != "" || s.Faults != nil:
		return cmp.Or(s.Reason, spoiltText(s.Faults))
	case s.Standing == rank.Dropping:
		return phrase.Share(100*s.Missing) + " of them never arrived, and its latency is that of the rest"
	case s.Standing == rank.NoCapacity:
		return "every trial has missed it"
	case r.Objective != "":
		return cmp.Or(spoiltText(s.SetAside), "no trial shows whether it keeps the limit")
	case s.Counted > 0 && s.Main.N == 0:
		return "its trials have not measured the " + r.Metric.Info().PlainName
	}
	return cmp.Or(spoiltText(s.SetAside), "it has "+phrase.Count(s.Main.N, "trial")+" after the warm-up")
}

// spoiltText returns "crash in 2 of 7 trials; first: ...", or "" for nil.
func spoiltText(s *rank.Spoilt) string {
	if s == nil {
		return ""
	}
	causes := phrase.Each(s.Causes, func(c finding.Cause) string { return string(c) })
	return fmt.Sprintf("%s in %d of %s; first: %s%s", phrase.List(causes), s.Trials, phrase.Count(s.Of, "trial"), s.First,
		phrase.Either(s.Excused, " (it fell behind only in the warm-up or on a noisy machine)", ""))
}

// amounts says how far the servers are behind the first, or that this is not known as closely as --within asks.
func amounts(r *rank.Ranking) []string {
	if r.Within == nil {
		return nil
	}
	if r.Within.IsMissed() {
		text := fmt.Sprintf("the ratio to the best is not known within %s for %s", r.Within.Goal, phrase.List(r.Within.Unmet))
		if least, most, known := gate.Forecast(r.Rounds, r.Rounds, float64(r.Within.MoreRounds)); known {
			text += fmt.Sprintf(": that may need %.0f to %.0f more rounds", least, most)
		}
		return []string{text}
	}
	changes := phrase.Each(r.Ranked()[1:], func(s rank.Server) string { return fmt.Sprintf("%s for %s (n=%d)", s.Ratio, s.Name, s.Ratio.Pairs) })
	return []string{fmt.Sprintf("against %s, %s is %s, known within %s", r.Servers[0].Name, MetricLabel(r), phrase.List(changes), r.Within.Goal)}
}

// doubts returns what weakens the ranks.
func doubts(r *rank.Ranking) (sentences []string) {
	if r.Problem != "" {
		return []string{r.Problem}
	}
	if names := rank.NamesOf(r.Servers, func(s *rank.Server) bool { return s.Provisional }); len(names) > 0 {
		advice := "Measure at least " + phrase.Count(stat.FewestPairs, "valid round")
		sentences = append(sentences, fmt.Sprintf("%s have too few trials to be told apart, so theirs is no tie. %s",
			phrase.List(names), phrase.Either(r.Objective == "", advice, "Give the search more time")))
	}
	if r.Noisy > 0 {
		sentences = append(sentences, fmt.Sprintf("noisy machine: other programs used it in %d of %s, which can change figures and ranks",
			r.Noisy, phrase.Count(r.Trials, "trial")))
	}
	for _, s := range r.Ranked() {
		if needed := r.MissedTimer(&s); needed > 0 {
			sentences = append(sentences, fmt.Sprintf("%s syncs every %s, and the trials are too short to show what that costs. Try --duration %s",
				s.Name, durationText(s.SyncPeriod()), durationText(needed)))
		}
		if s.Missing > 0 {
			sentences = append(sentences, fmt.Sprintf("%s of the messages of %s never arrived, and its latency is that of the rest",
				phrase.Share(100*s.Missing), s.Name))
		}
	}
	return sentences
}

// unequalPromises returns sentences such as "unequal acks: none for a; stored for b and c. --acks none makes them equal".
func unequalPromises(r *rank.Ranking) []string {
	servers := slices.DeleteFunc(slices.Clone(r.Servers), func(s rank.Server) bool { return s.Promise == nil })
	return phrase.Each(r.Unequal, func(u rank.Inequality) string {
		var remedy string
		switch u.Aspect {
		case rank.Acks:
			remedy = equalAcks(servers)
		case rank.TLS:
			remedy = equalTLS(servers)
		}
		return "unequal " + u.Aspect + ": " + groupsText(u) + phrase.Either(remedy == "", "", ". "+remedy)
	})
}

// groupsText returns "none for a; stored for b and c".
func groupsText(u rank.Inequality) string {
	return strings.Join(phrase.Each(u.Groups, func(g rank.Group) string { return g.Value + " for " + phrase.List(g.Servers) }), "; ")
}

// equalAcks knows that JetStream cannot do without acks, but can keep its messages in memory.
func equalAcks(servers []rank.Server) string {
	jetStreams := rank.NamesOf(servers, func(s *rank.Server) bool { return s.System == workload.SystemJetStream })
	unlike := rank.NamesOf(servers, func(s *rank.Server) bool { return s.Promise.Ack != runrecord.AckReceived })
	// Without acks, the servers would go on doing unequal work.
	bySetting := slices.ContainsFunc(servers, func(a rank.Server) bool {
		return slices.ContainsFunc(servers, func(b rank.Server) bool { return a.System == b.System && a.Promise.Ack != b.Promise.Ack })
	})
	switch {
	case len(jetStreams) == 0 && bySetting:
	case len(jetStreams) == 0:
		return "--acks none makes them equal"
	case !slices.ContainsFunc(unlike, func(name string) bool { return !slices.Contains(jetStreams, name) }):
		return "The setting storage=memory for " + phrase.List(unlike) + " makes them equal"
	}
	return ""
}

// equalTLS knows that Felix always uses TLS, and that the address of a running server decides whether it does.
func equalTLS(servers []rank.Server) string {
	keepsTLS := func(s *rank.Server) bool { return s.Promise.TLS && (s.System == workload.SystemFelix || wasRunning(s)) }
	if len(rank.NamesOf(servers, keepsTLS)) == 0 {
		return "--system-set tls=off makes them equal"
	}
	return "TLS for " + phrase.List(rank.NamesOf(servers, func(s *rank.Server) bool { return !s.Promise.TLS })) + " makes them equal"
}

func wasRunning(s *rank.Server) bool { return s.Arm.Target != nil && s.Arm.Target.Broker != "" }
