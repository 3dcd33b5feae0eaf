package transport

import (
	"fmt"
	"slices"
	"strings"
)

// Names of the optional socket features, as users write them in settings and read them in warnings.
const (
	settingGSO      = "gso"
	settingGSOMerge = "gso_merge"
	settingGRO      = "gro"
	settingRecvGate = "recv_gate_bytes"
)

// setOffloads enables the optional socket features that cfg selects. It must be called before quic-go
// uses the socket. An unavailable feature is never an error. It causes a warning if it was requested
// explicitly rather than by OffloadAuto.
func (s *socket) setOffloads(cfg Config) {
	gsoActive := s.setGSO(cfg)
	s.setGSOMerge(cfg, gsoActive)
	s.setGRO(cfg)
	s.setRecvGate(cfg)
}

// setGSO sets up segmentation offload (GSO), which sends several packets per system call. It reports
// whether GSO is known to be in use.
func (s *socket) setGSO(cfg Config) (active bool) {
	wanted := cfg.GSO.on()
	if !wanted {
		s.udp.hideGSO = true // quic-go enables GSO whenever it detects support
	}
	supported, reason := probeGSO(s.raw)
	if supported == nil { // support is unknown, so s.gso stays nil
		s.setUnavailable("gso", reason)
	} else {
		active = wanted && *supported
		s.gso = new(active)
	}
	if cfg.GSO == OffloadOn && !active {
		s.warn(settingGSO, reason)
	}
	return active
}

// setGSOMerge sets up the merging of consecutive GSO calls to the same remote address.
func (s *socket) setGSOMerge(cfg Config, gsoActive bool) {
	if gsoActive && cfg.GSOMerge.on() {
		s.udp.peers.newMerger = s.udp.newMerger
		return
	}
	if cfg.GSOMerge == OffloadOn {
		s.warn(settingGSOMerge, "there is no segmentation offload")
	}
}

// setGRO sets up receive offload (GRO), which reads several packets per system call.
func (s *socket) setGRO(cfg Config) {
	s.gro = new(false) // known to be off, whereas nil would mean unknown
	if !cfg.GRO.on() {
		return
	}
	if err := enableGRO(s.raw); err != nil {
		if cfg.GRO == OffloadOn {
			s.warn(settingGRO, err.Error())
		}
		return
	}
	s.gro = new(true)
	s.udp.gro = newGROReader(s.udp.batch) // splits the merged datagrams for quic-go
}

// setRecvGate sets up the receive gate, which pauses reading while quic-go's receive queue is too long.
func (s *socket) setRecvGate(cfg Config) {
	if receiveCounted { // the gate works only on systems where quic-go calls s.udp.ReadBatch
		s.udp.gate = newRecvGate(cfg.RecvGateBytes)
	} else if cfg.RecvGateBytes > 0 {
		s.warn(settingRecvGate, whyNoReadBatch)
	}
}

// warnNoEffect adds a warning for every explicitly requested feature. It is called instead of
// setOffloads when the packet connection is not a UDP socket.
func (s *socket) warnNoEffect(cfg Config, reason string) {
	if cfg.GSO == OffloadOn {
		s.warn(settingGSO, reason)
	}
	if cfg.GSOMerge == OffloadOn {
		s.warn(settingGSOMerge, reason)
	}
	if cfg.GRO == OffloadOn {
		s.warn(settingGRO, reason)
	}
	if cfg.RecvGateBytes > 0 {
		s.warn(settingRecvGate, reason)
	}
}

// warn records that a setting has no effect. An empty reason means that the kernel lacks support.
func (s *socket) warn(setting, reason string) {
	if reason == "" {
		reason = "the kernel does not support it"
	}
	s.warnings = append(s.warnings, "udp socket: "+setting+" has no effect: "+reason)
}

// An Offload is the setting for an optimization that handles several UDP packets per system call:
// Config.GSO (sending), Config.GRO (receiving) or Config.GSOMerge (combining sends).
type Offload uint8

const (
	OffloadAuto Offload = iota // use the setting that measured best; no warning if unsupported
	OffloadOn                  // use the offload; warn if unsupported
	OffloadOff                 // never use the offload
)

// on reports whether the offload should be used. OffloadAuto means on, based on these measurements
// (confidence intervals in brackets):
//   - GSO doubles throughput.
//   - GRO saves a third of the CPU time per gigabyte. Single messages were not measurably slower in 8
//     paired runs: the ratio of median latencies was 0.995 [0.981, 1.010].
//   - GSOMerge multiplies throughput by 1.028 [1.009, 1.049] and CPU time by 0.969 [0.960, 0.977], for
//     batches of 64 messages of 4 KiB (n=10).
func (o Offload) on() bool { return o != OffloadOff }

var offloadTexts = []string{"auto", "on", "off"}

func (o Offload) String() string {
	if int(o) < len(offloadTexts) {
		return offloadTexts[o]
	}
	return fmt.Sprintf("%d?", uint8(o))
}

// ParseOffload parses "auto", "on" or "off". The error lists the valid names.
func ParseOffload(s string) (Offload, error) {
	if i := slices.Index(offloadTexts, s); i >= 0 {
		return Offload(i), nil
	}
	return OffloadAuto, fmt.Errorf("%q: want one of %s", s, strings.Join(offloadTexts, ", "))
}
