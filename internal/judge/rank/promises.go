package rank

import (
	"cmp"
	"slices"

	"felix/internal/record/runrecord"
	"felix/internal/small/phrase"
)

// Inequality is a part of the guarantee in which the servers differ.
type Inequality struct {
	Aspect string  `json:"aspect"`
	Groups []Group `json:"groups"`
}

// Group is the servers that agree in an aspect.
type Group struct {
	Value   string   `json:"value"`
	Servers []string `json:"servers"`
}

// The aspects that a setting can make equal.
const (
	Acks = "acks"
	TLS  = "TLS"
)

var aspects = []struct {
	name string
	of   func(*runrecord.Promise) string
}{
	{name: Acks, of: func(p *runrecord.Promise) string { return p.Ack }},
	{name: TLS, of: func(p *runrecord.Promise) string { return phrase.Either(p.TLS, "on", "off") }},
	{name: "paths", of: func(p *runrecord.Promise) string { return phrase.Either(p.PathTo == "", "none", "to "+p.PathTo) }},
	{name: "slow readers", of: (*runrecord.Promise).SlowReaderTerm},
	{name: "delivery", of: func(p *runrecord.Promise) string { return cmp.Or(p.Delivery, "at most once") }},
	{name: "order", of: func(p *runrecord.Promise) string { return cmp.Or(p.Order, "per publisher") }},
	{name: "failover", of: func(p *runrecord.Promise) string {
		return phrase.Either(p.FailoverLoses, "may lose messages", "no loss known")
	}},
	{name: "batches", of: func(p *runrecord.Promise) string {
		return phrase.Either(p.Batch == runrecord.BatchMany, "each message by itself", "as one message")
	}},
}

// unequalPromises returns the aspects in which the guarantees of the servers differ.
func unequalPromises(servers []Server) (all []Inequality) {
	for _, a := range aspects {
		groups := GroupsOf(servers, func(s *Server) string {
			if s.Promise == nil {
				return ""
			}
			return a.of(s.Promise)
		})
		if len(groups) > 1 {
			all = append(all, Inequality{Aspect: a.name, Groups: groups})
		}
	}
	return all
}

// GroupsOf groups the servers by a value, and leaves out those for which it is "".
func GroupsOf(servers []Server, valueOf func(*Server) string) (groups []Group) {
	for _, s := range servers {
		value := valueOf(&s)
		if value == "" {
			continue
		}
		i := slices.IndexFunc(groups, func(g Group) bool { return g.Value == value })
		if i < 0 {
			i, groups = len(groups), append(groups, Group{Value: value})
		}
		groups[i].Servers = append(groups[i].Servers, s.Name)
	}
	return groups
}
