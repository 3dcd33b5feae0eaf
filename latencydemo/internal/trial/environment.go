package trial

import (
	"sync"

	"felix/internal/build"
	"felix/internal/host"
	"felix/internal/runrecord"
	"felix/internal/settings"
	"felix/internal/workload"
)

// recordBuildAndHost adds to r which build was measured and on which machine, so that a result can be reproduced. Build options
// that slow the program down, such as the race detector, are listed in r.Perturbed.
func (t *trial) recordBuildAndHost(r *runrecord.Record) {
	id := identify()
	r.Build = runrecord.Build{
		Commit: id.Commit, Dirty: id.Dirty, TreeDigest: id.TreeDigest, BenchDigest: id.BenchDigest, BinarySHA256: id.BinarySHA256,
		Source: string(id.Source), Go: id.Go, QuicGo: id.QuicGo,
		Race: id.Race, Optimized: id.Optimized, PGO: id.PGO, Coverage: id.Coverage,
	}
	t.warnings = append(t.warnings, id.Warnings...)
	if id.Race {
		r.Perturbed = append(r.Perturbed, "race")
	}
	if id.Coverage {
		r.Perturbed = append(r.Perturbed, "coverage")
	}
	if !id.Optimized {
		r.Perturbed = append(r.Perturbed, "not optimized")
	}
	r.Host = t.hostRecord(host.Facts(), t.thisMachine())
	r.Host.Fingerprint = t.ranks.fingerprint(r.Host.Fingerprint)
}

// identify returns the identity of this binary. The result is cached, because computing it hashes the binary and runs git.
var identify = sync.OnceValue(func() build.Identity { return build.Identify("") })

// configRecord returns the value and the source (default, file, flag and so on) of every setting in effect.
func (t *trial) configRecord() runrecord.Config {
	if t.otherSystem != nil { // not Felix
		return runrecord.Config{System: t.otherSystem.settings(t.Serve), Sockets: []runrecord.Socket{}}
	}
	c := runrecord.Config{
		Broker:    settingRecords(t.Settings.Sections["broker"]),
		Client:    settingRecords(t.Settings.Sections["client"]),
		Transport: settingRecords(t.Settings.Sections["transport"]),
		Sockets:   t.socketRecords(),
	}
	if t.External != nil {
		c.Broker = nil // unknown, unless the broker's admin page shows it
		if t.externalConfig != nil {
			c.Broker = settingRecords(t.externalConfig["broker"])
		}
	}
	// --send-window changes the receive windows of the listening end only, so those windows get separate keys.
	if listening := t.BrokerTransport(); listening != t.Transport {
		end := "broker"
		if t.Case.Probe != workload.ProbeNone { // a probe measures the bare transport, without a broker
			end = "listening end"
		}
		const from = "flag --send-window"
		c.Transport["conn_recv_window ("+end+")"] = runrecord.Setting{Value: listening.ConnRecvWindow, From: from}
		c.Transport["stream_recv_window ("+end+")"] = runrecord.Setting{Value: listening.StreamRecvWindow, From: from}
	}
	return c
}

func settingRecords(section settings.Document) map[string]runrecord.Setting {
	out := map[string]runrecord.Setting{}
	for key, setting := range section {
		out[key] = runrecord.Setting{Value: setting.Value, From: setting.From}
	}
	return out
}
