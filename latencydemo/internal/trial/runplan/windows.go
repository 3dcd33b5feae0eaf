package runplan

import (
	"felix/internal/plan/workload"
	"felix/latencydemo/driver"
)

// Window is a window of the trial's clients.
type Window struct {
	driver.ClientWindow
	Flag string // that takes its setting
}

// WindowsUnder returns the windows whose settings a flag takes.
func WindowsUnder(flag string, windows ...driver.ClientWindow) []Window {
	all := make([]Window, len(windows))
	for i, w := range windows {
		all[i] = Window{ClientWindow: w, Flag: flag}
	}
	return all
}

// FelixWindows returns the windows of Felix's clients.
func (p *Plan) FelixWindows() []Window {
	c := &p.Case
	subConns := min(c.Subscribers(), c.SubConns*c.TenantCount())
	windows := WindowsUnder("--transport-set",
		driver.ClientWindow{Setting: "stream_recv_window", Receiving: true, Bytes: p.Transport.StreamRecvWindow, Count: c.Subscribers()},
		driver.ClientWindow{Setting: "conn_recv_window", Receiving: true, Bytes: p.Transport.ConnRecvWindow, Count: subConns},
	)
	if c.Acks == workload.AcksNone { // a batch leaves the budget when it is written
		return windows
	}
	budget := driver.ClientWindow{
		Setting: "publish_inflight_bytes", Bytes: p.atLeastOneBatch(p.Client.PublishInflightBytes), Count: c.TenantCount() * c.PublisherPools(),
	}
	return append(windows, WindowsUnder("--client-set", budget)...)
}
