package trial

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"slices"

	"felix/broker/service"
	"felix/internal/cli"
	"felix/internal/host"
	"felix/internal/transport"
	"felix/internal/wire"
)

// externalBroker is a Felix broker that the user started before the trial. Its counters are available only if the user gave the
// address of its HTTP admin page.
type externalBroker struct {
	admin   *url.URL        // nil without an admin page
	scopes  []wire.Scope    // the streams of the trial
	server  string          // the broker's address if clients reach it through a simulated network, otherwise ""
	remotes map[string]bool // addresses of our connections as the broker sees them; empty without an admin page

	lastPage   *service.Document // the most recent page that counters fetched
	pageAtMark *service.Document // the page at the end of the warm-up (the mark); nil until then

	process watchedProcess // the broker's process if it is local; not looked up if the admin page names the machine
}

// afterConnect verifies that the admin page belongs to the broker that our clients connected to: the page must list all of our
// connections. Both ends derive a connection's identifier from its session keys, so identical certificates, restarts and address
// translation cannot fool the check. If necessary, afterConnect also looks up the broker's process.
func (b *externalBroker) afterConnect(ctx context.Context, ours []transport.Timeline) error {
	ours = slices.DeleteFunc(ours, func(c transport.Timeline) bool { return c.Final.Closed })
	if len(ours) == 0 {
		return nil // the trial will fail with a more specific error
	}
	addr := cmp.Or(b.server, ours[0].Final.Remote)
	if b.admin != nil {
		page, err := b.fetch(ctx)
		if err != nil {
			return adminError(err)
		}
		b.remotes = map[string]bool{}
		listed := 0
		for _, c := range ours {
			i := slices.IndexFunc(page.Conns, func(theirs transport.ConnStats) bool { return sameConn(c.Final, theirs) })
			if i >= 0 {
				listed++
				b.remotes[page.Conns[i].Remote] = true
			}
		}
		if listed < len(ours) {
			return cli.Usagef("give the admin address that this broker printed at its start, or leave --broker-admin out",
				"--broker-admin %s belongs to another broker: it lists %d of our %d connections to %s",
				b.admin, listed, len(ours), addr)
		}
		if page.Machine != "" {
			return nil // the page has all that processUsage needs
		}
	}
	b.process.find("udp", addr)
	return nil
}

// mark takes a snapshot of the broker's counters and resource usage at the end of the warm-up.
func (b *externalBroker) mark(ctx context.Context, _ int64) (err error) {
	b.process.mark()
	b.pageAtMark, err = b.fetch(ctx)
	return err
}

// counters fetches the admin page into lastPage and returns the broker's counters since its start, or nil if there is no admin
// page. Messages held for unrelated clients are left out, because the trial must not wait for them.
func (b *externalBroker) counters(ctx context.Context) (*serverCounts, error) {
	page, err := b.fetch(ctx)
	if page == nil {
		return nil, err
	}
	b.lastPage = page
	c := countsOf(&page.Broker, b.scopes)
	for i := range c.Subscriptions {
		if s := &c.Subscriptions[i]; !b.remotes[s.Remote] {
			s.Held = 0
		}
	}
	return c, nil
}

// stop returns the broker's part of the result. The broker itself keeps running.
func (b *externalBroker) stop(ctx context.Context) (*roleResult, error) {
	counts, err := settledCounters(ctx, b) // calls counters, which sets lastPage
	r := &roleResult{Server: counts}
	if counts == nil { // there is no admin page, or it could not be read
		r.Process = b.process.result("; add --broker-admin URL to get it")
		return r, err
	}
	atMark := &service.Document{} // all zero if there was no mark
	if b.pageAtMark != nil {
		atMark = b.pageAtMark
		r.Process = b.processUsage()
	}
	for _, c := range b.lastPage.Conns {
		history := transport.Timeline{Final: c, Socket: b.lastPage.Socket, SocketMarked: &atMark.Socket}
		for i := range atMark.Conns {
			if atMark.Conns[i].ID == c.ID {
				history.Marked = &atMark.Conns[i]
			}
		}
		r.Conns = append(r.Conns, history)
	}
	return r, nil
}

// processUsage returns the resource usage of the broker's process since the mark, according to the admin page.
func (b *externalBroker) processUsage() processResult {
	now, atMark := b.lastPage.Process, b.pageAtMark.Process
	// Only brokers on Linux name their machine. For other brokers, afterConnect has searched for a local process.
	foundLocally := b.process.pid != 0
	sameMachine := b.lastPage.Machine != "" && b.lastPage.Machine == service.Machine()
	remote := !foundLocally && !sameMachine
	return processResult{Name: "broker", Pid: now.Pid, GOMAXPROCS: now.GOMAXPROCS, Elsewhere: remote, Usage: host.Usage{
		UserNs:              minus(now.UserNs, atMark.UserNs),
		SystemNs:            minus(now.SystemNs, atMark.SystemNs),
		VoluntarySwitches:   minus(now.VoluntarySwitches, atMark.VoluntarySwitches),
		InvoluntarySwitches: minus(now.InvoluntarySwitches, atMark.InvoluntarySwitches),
		MaxRSSBytes:         now.MaxRSSBytes,
		GCCycles:            int64(now.GCCycles) - int64(atMark.GCCycles),
		GCPauseNs:           int64(now.GCPauseNs) - int64(atMark.GCPauseNs),
		Allocs:              now.Allocs - atMark.Allocs,
		AllocBytes:          now.AllocBytes - atMark.AllocBytes,
		MutexWaitNs:         now.MutexWaitNs - atMark.MutexWaitNs,
	}}
}

// maxStatsPage is the maximum number of bytes read from an admin page.
const maxStatsPage = 64 << 20

// fetch downloads and decodes the admin page. It returns nil, nil if no admin page is configured.
func (b *externalBroker) fetch(ctx context.Context) (*service.Document, error) {
	if b.admin == nil {
		return nil, nil
	}
	ctx, cancel := context.WithTimeout(ctx, closeTimeout)
	defer cancel()
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, b.admin.JoinPath("stats").String(), nil)
	if err != nil {
		return nil, err
	}
	req.Close = true // requests are rare: leave no idle connection behind
	resp, err := http.DefaultClient.Do(req)
	if err != nil {
		return nil, err
	}
	defer resp.Body.Close()
	if resp.StatusCode != http.StatusOK {
		return nil, fmt.Errorf("%s: %s", req.URL, resp.Status)
	}
	var page service.Document
	if err := json.NewDecoder(io.LimitReader(resp.Body, maxStatsPage)).Decode(&page); err != nil {
		return nil, fmt.Errorf("%s: %w", req.URL, err)
	}
	return &page, nil
}

func adminError(err error) error {
	return cli.Usagef("give --broker-admin the URL that brokerd prints when it starts, http://127.0.0.1:8080 by default",
		"read the broker's admin page: %w", err)
}
