package trial

import (
	"encoding/json"
	"net/netip"
	"slices"
	"sync"

	"felix/internal/build"
	"felix/internal/host"
	"felix/internal/optional"
	"felix/internal/runrecord"
	"felix/internal/settings"
	"felix/internal/workload"
)

// recordBuildAndHost adds to r which build was measured and on which machine, so that a result can
// be reproduced.
func (t *trial) recordBuildAndHost(r *runrecord.Record) {
	id := identify()
	r.Build = buildRecord(id)
	r.Perturbed = append(r.Perturbed, slowBuildOptions(id)...)
	t.warnings = append(t.warnings, id.Warnings...)

	r.Host = t.hostRecord(host.Facts(), t.thisMachine())
	r.Host.Fingerprint = t.ranks.fingerprint(r.Host.Fingerprint) // covers the other machines, if any
}

// identify returns the identity of this binary. The result is cached, because computing it hashes the binary and runs git.
var identify = sync.OnceValue(func() build.Identity { return build.Identify("") })

func buildRecord(id build.Identity) runrecord.Build {
	return runrecord.Build{
		Commit:       id.Commit,
		Dirty:        id.Dirty,
		TreeDigest:   id.TreeDigest,
		BenchDigest:  id.BenchDigest,
		BinarySHA256: id.BinarySHA256,
		Source:       string(id.Source),
		Go:           id.Go,
		QuicGo:       id.QuicGo,
		Race:         id.Race,
		Optimized:    id.Optimized,
		PGO:          id.PGO,
		Coverage:     id.Coverage,
	}
}

// slowBuildOptions lists the options of a build that slow the program down.
func slowBuildOptions(id build.Identity) []string {
	var options []string
	if id.Race {
		options = append(options, "race")
	}
	if id.Coverage {
		options = append(options, "coverage")
	}
	if !id.Optimized {
		options = append(options, "not optimized")
	}
	return options
}

// configRecord returns the value and the source (default, file, flag and so on) of every setting in
// effect.
func (t *trial) configRecord() runrecord.Config {
	if t.otherSystem != nil { // not Felix
		return runrecord.Config{System: t.otherSystem.settings(t.Serve), Sockets: []runrecord.Socket{}}
	}
	return runrecord.Config{
		Broker:    t.brokerSettingRecords(),
		Client:    settingRecords(t.Settings.Sections["client"]),
		Transport: t.transportSettingRecords(),
		Sockets:   t.socketRecords(),
	}
}

// brokerSettingRecords returns the broker's settings, or nil if they are unknown. The settings of a
// broker that the user started are known only if its admin page shows them.
func (t *trial) brokerSettingRecords() map[string]runrecord.Setting {
	switch {
	case t.External == nil:
		return settingRecords(t.Settings.Sections["broker"])
	case t.externalConfig != nil:
		return settingRecords(t.externalConfig["broker"])
	}
	return nil
}

// transportSettingRecords returns the transport's settings. --send-window changes the receive
// windows of the listening end only, so those get keys of their own: "conn_recv_window (broker)".
func (t *trial) transportSettingRecords() map[string]runrecord.Setting {
	records := settingRecords(t.Settings.Sections["transport"])
	listening := t.BrokerTransport()
	if listening == t.Transport {
		return records
	}
	suffix := " (broker)"
	if t.Case.Probe != workload.ProbeNone { // a probe measures the bare transport, without a broker
		suffix = " (listening end)"
	}
	const from = "flag --send-window"
	records["conn_recv_window"+suffix] = runrecord.Setting{Value: listening.ConnRecvWindow, From: from}
	records["stream_recv_window"+suffix] = runrecord.Setting{Value: listening.StreamRecvWindow, From: from}
	return records
}

func settingRecords(section settings.Document) map[string]runrecord.Setting {
	out := map[string]runrecord.Setting{}
	for key, setting := range section {
		out[key] = runrecord.Setting{Value: setting.Value, From: setting.From}
	}
	return out
}

// This file converts what is known about one machine to the record format.

// hostRecord converts the observations of a machine, except its noise, to the record format. It also adds the machine's warnings
// to the trial.
func (t *trial) hostRecord(facts host.Info, m *machineResult) runrecord.Host {
	t.warnings = append(t.warnings, m.Warn...)
	h := runrecord.Host{Fingerprint: facts.Fingerprint, WakeNs: m.WakeNs}
	h.Facts, _ = json.Marshal(facts) // cannot fail: plain data
	h.AwakeBy = optional.NonZero(m.AwakeBy)
	return h
}

// udpRecord converts the kernel's UDP counters to the record format. It returns nil if any counter
// is unavailable.
func udpRecord(udp host.UDP) *runrecord.UDP {
	counters := []*uint64{udp.InDatagrams, udp.OutDatagrams, udp.InErrors, udp.RcvbufErrors, udp.SndbufErrors}
	if slices.Contains(counters, nil) {
		return nil
	}
	return &runrecord.UDP{
		InDatagrams:  int64(*udp.InDatagrams),
		OutDatagrams: int64(*udp.OutDatagrams),
		InErrors:     int64(*udp.InErrors),
		RcvbufErrors: int64(*udp.RcvbufErrors),
		SndbufErrors: int64(*udp.SndbufErrors),
	}
}

// interfaceRecord returns the network interface through which the local clients send, or nil if it is unknown.
func interfaceRecord(ends []*connEnd) *runrecord.Interface {
	for _, e := range ends {
		if e.Final.Role == "broker" || !e.here {
			continue
		}
		local, err := netip.ParseAddrPort(e.Final.Local)
		if err != nil {
			continue
		}
		if i, err := host.InterfaceOf(local.Addr()); err == nil {
			return &runrecord.Interface{Name: i.Name, MTUBytes: i.MTU}
		}
	}
	return nil
}
