package summary

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"felix/internal/judge/causes"
	"felix/internal/plan/workload"
	"felix/internal/record/runrecord"
	"felix/internal/small/optional"
	"felix/internal/small/phrase"
)

// This file holds the sections of a summary that describe the connections of a run.

// heldBack adds the result of --diagnose: what kept each sender from sending faster. For example, a
// sender may have had nothing to send, or may have waited for the congestion window or for
// flow-control credit.
//
// Each message is sent twice, by the publisher and then by the broker. Each such role gets one
// line, for its busiest connection.
func (s *summary) heldBack() {
	label := "held back"
	seenRoles := map[string]bool{}
	for _, c := range s.run.Conns { // sorted busiest first
		if c.Held == nil || seenRoles[c.Role] {
			continue
		}
		seenRoles[c.Role] = true
		if text := heldText(&c, causes.WaitsForCPU(s.run, &c)); text != "" {
			s.Line(label, "%s: %s", c.Role, text)
			label = "" // only the first line is labelled
		}
	}
}

// heldText says how a sender spent its time, and how often it met congestion or timeouts. It
// returns "" for an endpoint that sent no data, such as a subscriber.
func heldText(c *runrecord.Conn, waitsForCPU bool) string {
	parts := heldShares(c.Held, waitsForCPU)
	if len(parts) == 0 {
		return ""
	}
	if n := optional.OrZero(c.CongestionEvents); n > 0 {
		parts = append(parts, fmt.Sprintf("%d congestion events", n))
	}
	if c.Held.Timeouts > 0 {
		parts = append(parts, fmt.Sprintf("%d timeouts", c.Held.Timeouts))
	}
	return strings.Join(parts, "  ")
}

// heldShares returns a text such as "socket 12 %" for each cause that took at least 1 % of a
// sender's time, the largest first. It returns nil if no time was counted.
func heldShares(held *runrecord.Held, waitsForCPU bool) []string {
	type heldTime struct {
		cause string
		ns    int64
	}
	times := []heldTime{
		{"nothing to send", held.NothingToSendNs},
		{phrase.Either(waitsForCPU, "the receiver's CPU", "congestion window"), held.CongestionNs},
		{"credit of the connection", held.ConnCreditNs},
		{"credit of the QUIC stream", held.StreamCreditNs},
		{"socket", held.SocketNs},
		{"not held back", held.WorkingNs},
	}
	var totalNs int64
	for _, t := range times {
		totalNs += t.ns
	}
	if totalNs == 0 {
		return nil
	}
	slices.SortStableFunc(times, func(a, b heldTime) int { return cmp.Compare(b.ns, a.ns) })

	const minPercent = 1
	var shares []string
	for _, t := range times {
		if 100*t.ns >= minPercent*totalNs {
			sharePercent := 100 * float64(t.ns) / float64(totalNs)
			shares = append(shares, fmt.Sprintf("%s %.0f %%", t.cause, sharePercent))
		}
	}
	return shares
}

// clients says over how many connections the clients reach the server, and what these cost the server.
func (s *summary) clients() {
	c := &s.run.Case
	if c.Probe != workload.ProbeNone || c.PubConns == 0 {
		return
	}
	tenants := c.TenantCount()
	s.Line("clients", "%s, %s",
		onConns(c.AllPublishers(), "publisher", c.PubConns*tenants), onConns(c.Subscribers(), "subscriber", c.SubConns*tenants))
	s.idlePubConns()
	m := s.run.ServerMemory
	switch {
	case m == nil:
	case m.BytesPerConn > 0:
		s.Line("", "server memory %.1f kB per connection (%.0f to %.0f MB, n=%d)",
			float64(m.BytesPerConn)/1e3, float64(m.BeforeBytes)/1e6, float64(m.ConnectedBytes)/1e6, m.Conns)
	default:
		s.Line("", "server memory did not grow from %.0f MB with %d connections", float64(m.BeforeBytes)/1e6, m.Conns)
	}
}

// idlePubConns says if some of the publishers' connections carried no message.
func (s *summary) idlePubConns() {
	c := &s.run.Case
	used, all := s.run.Rates.PubConnsUsed, c.PubConns*c.TenantCount()
	if used == 0 || used >= all {
		return
	}
	advice := phrase.Either(c.Sharding == workload.ShardingHashStream, ": raise --streams, or use --sharding rr", "")
	s.Line("", "%d of the %d connections carried every publish%s", used, all, advice)
}

// briefClients is clients, if that tells more than the case does.
func (s *summary) briefClients() {
	if c := &s.run.Case; c.AllPublishers() > 1 || c.PubConns > 1 || c.Subscribers() > c.SubConns || s.run.ServerMemory != nil {
		s.clients()
	}
}

// onConns returns a text such as "1000 publishers share 1 connection".
func onConns(clients int, kind string, conns int) string {
	verb := phrase.Either(conns < clients, "share", "on")
	return fmt.Sprintf("%s %s %s", phrase.Count(clients, kind), verb, phrase.Count(conns, "connection"))
}
