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
)

// recordBuildAndHost adds to r which build was measured and on which machine, so that a result can
// be reproduced.
func (j *judgement) recordBuildAndHost(r *runrecord.Record) {
	id := j.build
	r.Build = buildRecord(id)
	r.Perturbed = append(r.Perturbed, slowBuildOptions(id)...)
	j.warnings = append(j.warnings, id.Warnings...)

	r.Host = j.hostRecord(j.facts, &j.machine)
	r.Host.Fingerprint = j.machines.fingerprint(r.Host.Fingerprint) // covers the other machines, if any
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

// This file converts what is known about one machine to the record format.

// hostRecord converts the observations of a machine, except its noise, to the record format. It also adds the machine's warnings
// to the trial.
func (j *judgement) hostRecord(facts host.Info, m *machineResult) runrecord.Host {
	j.warnings = append(j.warnings, m.Warn...)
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
func (j *judgement) interfaceRecord(ends []*connEnd) *runrecord.Interface {
	for _, e := range ends {
		if e.Final.Role == "broker" || !e.here {
			continue
		}
		local, err := netip.ParseAddrPort(e.Final.Local)
		if err != nil {
			continue
		}
		if i, ok := j.interfaces[local.Addr()]; ok {
			return &i
		}
	}
	return nil
}
