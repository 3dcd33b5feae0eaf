package trial

import (
	"encoding/json"
	"net/netip"
	"slices"

	"felix/internal/host"
	"felix/internal/optional"
	"felix/internal/runrecord"
)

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
