package transport

// setOffloads enables the optional socket features that cfg selects: segmentation offload, receive
// offload and the receive gate. It must be called before quic-go uses the socket. An unavailable
// feature is never an error. It causes a warning if it was requested explicitly rather than by
// OffloadAuto.
func (s *socket) setOffloads(cfg Config) {
	s.setGSO(cfg)
	s.setGRO(cfg)
	s.setRecvGate(cfg)
}

// setGSO sets up segmentation offload (GSO), which sends several packets per system call, and the
// merging of consecutive GSO calls.
func (s *socket) setGSO(cfg Config) {
	wanted := cfg.GSO.on()
	if !wanted {
		s.udp.hideGSO = true // quic-go enables GSO whenever it detects support
	}
	supported, reason := probeGSO(s.raw) // supported is nil if unknown
	active := wanted && supported != nil && *supported
	if supported != nil {
		s.gso = &active
	} else {
		s.setUnavailable("gso", reason) // s.gso stays nil, meaning unknown
	}
	if cfg.GSO == OffloadOn && !active {
		s.warn("gso", reason)
	}
	if active && cfg.GSOMerge.on() {
		// Merge send calls separately for each remote address.
		s.udp.peers.newMerger = s.udp.newMerger
	} else if cfg.GSOMerge == OffloadOn {
		s.warn("gso_merge", "there is no segmentation offload")
	}
}

// setGRO sets up receive offload (GRO), which reads several packets per system call.
func (s *socket) setGRO(cfg Config) {
	s.gro = new(false)
	if !cfg.GRO.on() {
		return
	}
	if err := enableGRO(s.raw); err == nil {
		s.gro = new(true)
		s.udp.gro = newGROReader(s.udp.batch) // splits the merged datagrams for quic-go
	} else if cfg.GRO == OffloadOn {
		s.warn("gro", err.Error())
	}
}

// setRecvGate sets up the receive gate, which pauses reading while quic-go's receive queue is too long.
func (s *socket) setRecvGate(cfg Config) {
	if receiveCounted { // the gate works only on systems where quic-go calls s.udp.ReadBatch
		s.udp.gate = newRecvGate(cfg.RecvGateBytes)
	} else if cfg.RecvGateBytes > 0 {
		s.warn("recv_gate_bytes", whyNoReadBatch)
	}
}

// warnNoEffect adds a warning for every explicitly requested feature. It is called instead of
// setOffloads when the packet connection is not a UDP socket.
func (s *socket) warnNoEffect(cfg Config, reason string) {
	if cfg.GSO == OffloadOn {
		s.warn("gso", reason)
	}
	if cfg.GSOMerge == OffloadOn {
		s.warn("gso_merge", reason)
	}
	if cfg.GRO == OffloadOn {
		s.warn("gro", reason)
	}
	if cfg.RecvGateBytes > 0 {
		s.warn("recv_gate_bytes", reason)
	}
}

// warn records that a setting has no effect. An empty reason means that the kernel lacks support.
func (s *socket) warn(setting, reason string) {
	if reason == "" {
		reason = "the kernel does not support it"
	}
	s.warnings = append(s.warnings, "udp socket: "+setting+" has no effect: "+reason)
}
