package felix

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"net"
	"net/url"
	"slices"

	"felix/broker/service"
	"felix/internal/cli"
	"felix/internal/felix/transport"
	"felix/internal/felix/wire"
	"felix/internal/machine/host"
	"felix/internal/record/finding"
	"felix/internal/small/optional"
	"felix/latencydemo/internal/adminhttp"
	"felix/latencydemo/internal/trial/role"
	"felix/latencydemo/internal/trial/usage"
)

// externalBroker is a Felix broker that the user started before the trial. The trial calls
// AfterConnect once its clients have connected, mark at the end of the warm-up, and stop at the end.
//
// The broker's counters are available only if the user gave the address of its HTTP admin page.
// Without that page, only the resource usage of a broker on this machine can be measured.
type externalBroker struct {
	admin  *url.URL     // nil without an admin page
	trust  *tls.Config  // for that page
	scopes []wire.Scope // the streams of the trial
	server string       // the broker's address if a simulated network is in between, otherwise ""

	// Learnt from the admin page, and nil without one.
	remotes    map[string]bool   // addresses of our connections as the broker sees them
	pageAtMark *service.Document // the page at the end of the warm-up; nil until then
	pageAtEnd  *service.Document // the page at the end of the drain; nil until then
	lastPage   *service.Document // the most recent page that counters fetched

	connected string               // the broker's address, as AfterConnect has found it
	process   usage.WatchedProcess // the broker's process; not looked up if the admin page names another machine
}

// BehindLink stores the broker's address, which is needed to find its process.
func (b *externalBroker) BehindLink(addr string) {
	// The trial can run without finding the process, so an error is no reason to fail.
	if resolved, err := net.ResolveUDPAddr("udp", addr); err == nil {
		b.server = resolved.String()
	}
}

// AfterConnect verifies that the admin page, if any, belongs to the broker that our clients
// connected to. Unless the page says that the broker runs on another machine, AfterConnect also looks for
// the broker's process on this machine.
func (b *externalBroker) AfterConnect(ctx context.Context, ours []transport.Timeline) error {
	open := slices.DeleteFunc(ours, func(c transport.Timeline) bool { return c.Final.Closed })
	if len(open) == 0 {
		return nil // the trial will fail with a more specific error
	}
	addr := cmp.Or(b.server, open[0].Final.Remote)
	b.connected = addr
	if b.admin != nil {
		page, err := b.fetch(ctx)
		if err != nil {
			return b.adminError(err)
		}
		if err := b.matchConns(page, open, addr); err != nil {
			return err
		}
		if page.Machine != "" {
			b.findNamedProcess(page, addr)
			return nil
		}
	}
	b.process.Find("udp", addr)
	return nil
}

// findNamedProcess looks for the process that the admin page names. Another one at addr may only pass the packets on. In a
// container, the broker knows itself by another id.
func (b *externalBroker) findNamedProcess(page *service.Document, addr string) {
	if page.Machine != service.Machine() {
		return
	}
	if b.process.Find("udp", addr); b.process.PID != page.Process.Pid && len(b.process.Set().Containers) == 0 {
		b.process.Forget(nil)
	}
}

// matchConns finds our connections to addr on the admin page and sets b.remotes. It returns an error
// unless the page lists all of them. Both ends derive a connection's identifier from its session
// keys, so identical certificates, restarts and address translation cannot fool the check.
func (b *externalBroker) matchConns(page *service.Document, ours []transport.Timeline, addr string) error {
	b.remotes = map[string]bool{}
	listed := 0
	var index role.EndIndex
	for i := range page.Conns {
		index.Add(&page.Conns[i])
	}
	for _, c := range ours {
		if i := index.PeerOf(&c.Final); i >= 0 {
			listed++
			b.remotes[page.Conns[i].Remote] = true
		}
	}
	if listed < len(ours) {
		const hint = "give the admin address that this broker printed at its start, or leave --broker-admin out"
		return cli.Usagef(hint,
			"--broker-admin %s belongs to another broker: it lists %d of our %d connections to %s",
			b.admin.Redacted(), listed, len(ours), addr)
	}
	return nil
}

// Mark takes a snapshot of the broker's counters and resource usage at the end of the warm-up.
func (b *externalBroker) Mark(ctx context.Context, _ int64) (err error) {
	b.process.HasPast = true
	b.process.Mark()
	b.process.Sample()
	b.pageAtMark, err = b.fetch(ctx)
	return err
}

// Freeze implements role.Freezer.
func (b *externalBroker) Freeze() {
	b.process.Freeze()
	ctx, cancel := context.WithTimeout(context.Background(), role.EndGrace)
	defer cancel()
	b.pageAtEnd, _ = b.fetch(ctx) // without it, the page that Stop fetches will do
}

// Counters fetches the admin page into lastPage and returns the broker's counters since its start, or nil if there is no admin
// page. Messages held for unrelated clients are left out, because the trial must not wait for them.
func (b *externalBroker) Counters(ctx context.Context) (*role.ServerCounts, error) {
	page, err := b.fetch(ctx)
	if page == nil {
		return nil, err
	}
	b.lastPage = page
	c := countsOf(&page.Broker, b.scopes)
	for i := range c.Subscriptions {
		if s := &c.Subscriptions[i]; b.remotes != nil && !b.remotes[s.Remote] {
			s.Held = 0
		}
	}
	return c, nil
}

// Windows implements role.WindowSource for our connections. It returns none without an admin page.
func (b *externalBroker) Windows(ctx context.Context) ([]role.Window, error) {
	page, err := b.fetch(ctx)
	if page == nil {
		return nil, err
	}
	ofOthers := func(t transport.Timeline) bool { return !b.remotes[t.Final.Remote] }
	return role.WindowsOf(slices.DeleteFunc(connTimelines(page, &service.Document{}), ofOthers)), nil
}

// Stop returns the broker's part of the result. The broker itself keeps running.
func (b *externalBroker) Stop(ctx context.Context) (*role.Result, error) {
	counts, err := role.SettledCounters(ctx, b) // calls counters, which sets lastPage
	r := &role.Result{Server: counts}
	watched := b.process.Result("; add --broker-admin URL to get it") // which also ends the sampling
	if counts == nil {                                                // there is no admin page, or it could not be read
		r.Process = watched
		return r, err
	}
	atMark := &service.Document{} // all zero if there was no mark
	switch {
	case b.pageAtMark == nil:
	case replaced(b.pageAtMark.Process, b.lastPage.Process):
		b.process.Forget(errors.New("it was restarted"))
		r.Process = b.process.Result("")
	default:
		atMark = b.pageAtMark
		r.Process = b.processUsage(watched)
	}
	r.Conns = connTimelines(b.lastPage, atMark)
	b.addSamples(ctx, r.Conns)
	return r, nil
}

// replaced reports whether two readings are of different processes. In a container, both may have the same id.
func replaced(before, after service.Process) bool {
	return before.Pid != after.Pid || after.Allocs < before.Allocs
}

// connTimelines pairs each connection on the final admin page with its state at the mark.
func connTimelines(final, atMark *service.Document) []transport.Timeline {
	var timelines []transport.Timeline
	for _, c := range final.Conns {
		timeline := transport.Timeline{Final: c, Socket: final.Socket, SocketMarked: &atMark.Socket}
		for i := range atMark.Conns {
			if atMark.Conns[i].ID == c.ID {
				timeline.Marked = &atMark.Conns[i]
			}
		}
		timelines = append(timelines, timeline)
	}
	return timelines
}

// addSamples fetches the histories of the broker's ends of our connections, first of those that lost the most. The ends keep their
// totals if that fails, or if the broker is too old to tell.
func (b *externalBroker) addSamples(ctx context.Context, all []transport.Timeline) {
	const mostConns = 32 // each has up to 1.5 MB
	var ours []*transport.Timeline
	for i := range all {
		if b.remotes[all[i].Final.Remote] {
			ours = append(ours, &all[i])
		}
	}
	if len(ours) == 0 {
		return
	}
	lost := func(t *transport.Timeline) int64 {
		return role.Increase(t.Final.PacketsLost, optional.OrZero(t.Marked).PacketsLost)
	}
	slices.SortStableFunc(ours, func(a, b *transport.Timeline) int {
		return cmp.Or(cmp.Compare(lost(b), lost(a)), cmp.Compare(b.Final.BytesSent, a.Final.BytesSent))
	})
	query := url.Values{}
	for _, t := range ours[:min(len(ours), mostConns)] {
		query.Add("samples", t.Final.ID)
	}
	address := statsURL(b.admin)
	address.RawQuery = query.Encode()
	page, err := adminhttp.JSON[samplesPage](ctx, address, adminhttp.New(b.trust).OrSystemRoots())
	if err != nil {
		return
	}
	for _, t := range ours {
		t.Samples = slices.DeleteFunc(page.Samples[t.Final.ID], func(s transport.ConnStats) bool { return s.At.After(t.Final.At) })
	}
}

// samplesPage has the histories of some connections, by their IDs.
type samplesPage struct {
	Samples map[string][]transport.ConnStats `json:"samples"`
}

// processUsage returns the resource usage of the broker's process since the mark, according to the admin page. The page has only
// the peak memory of the broker's whole life, so unless the trial has raised that, the peak is the one that was watched.
func (b *externalBroker) processUsage(watched role.ProcessResult) role.ProcessResult {
	r := role.ProcessResult{
		Name:        "broker",
		Pid:         b.lastPage.Process.Pid,
		GOMAXPROCS:  b.lastPage.Process.GOMAXPROCS,
		Threads:     cmp.Or(b.pageAtEnd, b.lastPage).Threads.Since(b.pageAtMark.Threads),
		CPUs:        b.process.CPUs(),
		Elsewhere:   !b.runsOnThisMachine(),
		Usage:       usageBetween(b.pageAtMark.Process, cmp.Or(b.pageAtEnd, b.lastPage).Process),
		PeakOfTrial: true,
	}
	if len(b.process.Set().Containers) > 0 {
		r.Pid = watched.Pid // its page has the id within the container
	}
	switch {
	case optional.OrZero(r.Usage.MaxRSSBytes) > optional.OrZero(b.pageAtMark.Process.MaxRSSBytes):
	case watched.Pid == r.Pid && watched.Usage.MaxRSSBytes != nil:
		r.Usage.MaxRSSBytes = watched.Usage.MaxRSSBytes
	default:
		r.Usage.MaxRSSBytes = nil
		r.Warn = finding.CodeUsageUnknown.Warnings("the broker's memory is unknown: it stayed below an earlier peak, and its process cannot be watched from here")
	}
	return r
}

// runsOnThisMachine reports whether the broker is local. Only brokers on Linux name their machine.
// For other brokers, AfterConnect has searched for a local process.
func (b *externalBroker) runsOnThisMachine() bool {
	foundLocally := b.process.PID != 0
	sameMachine := b.lastPage.Machine != "" && b.lastPage.Machine == service.Machine()
	return foundLocally || sameMachine
}

func usageBetween(atMark, now service.Process) host.Usage {
	return host.Usage{
		UserNs:              optional.Minus(now.UserNs, atMark.UserNs),
		SystemNs:            optional.Minus(now.SystemNs, atMark.SystemNs),
		VoluntarySwitches:   optional.Minus(now.VoluntarySwitches, atMark.VoluntarySwitches),
		InvoluntarySwitches: optional.Minus(now.InvoluntarySwitches, atMark.InvoluntarySwitches),
		MaxRSSBytes:         now.MaxRSSBytes,
		GCCycles:            int64(now.GCCycles) - int64(atMark.GCCycles),
		GCPauseNs:           int64(now.GCPauseNs) - int64(atMark.GCPauseNs),
		Allocs:              now.Allocs - atMark.Allocs,
		AllocBytes:          now.AllocBytes - atMark.AllocBytes,
		MutexWaitNs:         now.MutexWaitNs - atMark.MutexWaitNs,
	}
}

// statsURL returns the address of the admin page, given that of --broker-admin.
func statsURL(admin *url.URL) *url.URL {
	return adminhttp.Root(admin, "stats", "metrics").JoinPath("stats")
}

// fetch downloads and decodes the admin page. It returns nil, nil if no admin page is configured.
func (b *externalBroker) fetch(ctx context.Context) (*service.Document, error) {
	if b.admin == nil {
		return nil, nil
	}
	ctx, cancel := context.WithTimeout(ctx, role.CloseTimeout)
	defer cancel()
	return adminhttp.JSON[service.Document](ctx, statsURL(b.admin), adminhttp.New(b.trust).OrSystemRoots())
}

func (b *externalBroker) adminError(err error) error {
	const wrongPage = "give --broker-admin the URL that brokerd prints when it starts, http://127.0.0.1:8080 by default"
	return cli.Usagef(adminhttp.Hint(b.admin, err, wrongPage), "read the broker's admin page at %s: %w", b.admin.Host, err)
}

// ServerPID implements role.LocalServer.
func (b *externalBroker) ServerPID() int {
	process := b.process
	if process.PID == 0 { // the admin page may have made the search needless so far
		process.Find("udp", b.connected)
	}
	return process.PID
}
