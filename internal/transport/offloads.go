package transport

// setOffloads leaves work on packets to the kernel, as far as cfg says so. It must be called before
// quic-go uses the socket. If a feature is on (not auto) but not available, setOffloads adds a
// warning and the socket works without it.
func (s *socket) setOffloads(cfg Config) {
	s.setGSO(cfg)
	s.setGRO(cfg)
	s.setRecvGate(cfg)
}

// setGSO sets up segmentation offload (GSO: one send call carries several packets) and the merging
// of such calls.
func (s *socket) setGSO(cfg Config) {
	wanted := cfg.GSO.on()
	if !wanted {
		s.udp.hideGSO = true // quic-go uses GSO wherever it finds it
	}
	supported, why := probeGSO(s.raw) // supported is nil if the system does not tell
	active := wanted && supported != nil && *supported
	if supported != nil {
		s.gso = &active
	} else {
		s.setUnavailable("gso", why) // s.gso stays nil, which means not known
	}
	if cfg.GSO == OffloadOn && !active {
		s.warn("gso", why)
	}
	if active && cfg.GSOMerge.on() {
		// Each remote address gets a merger, which joins send calls.
		s.udp.peers.newMerger = s.udp.newMerger
	} else if cfg.GSOMerge == OffloadOn {
		s.warn("gso_merge", "there is no segmentation offload")
	}
}

// setGRO sets up receive offload: one system call reads several packets.
func (s *socket) setGRO(cfg Config) {
	s.gro = new(false)
	if !cfg.GRO.on() {
		return
	}
	if err := enableGRO(s.raw); err == nil {
		s.gro = new(true)
		s.udp.gro = newGROReader(s.udp.batch) // splits what the kernel now merges
	} else if cfg.GRO == OffloadOn {
		s.warn("gro", err.Error())
	}
}

// setRecvGate sets up the gate that leaves packets in the kernel while quic-go's queue is full.
func (s *socket) setRecvGate(cfg Config) {
	if receiveCounted { // quic-go reads with s.udp.ReadBatch, which has the gate
		s.udp.gate = newRecvGate(cfg.RecvGateBytes)
	} else if cfg.RecvGateBytes > 0 {
		s.warn("recv_gate_bytes", whyNoReadBatch)
	}
}

// warnNoEffect adds a warning for every requested feature. It replaces setOffloads if the packet
// connection is not a UDP socket.
func (s *socket) warnNoEffect(cfg Config, why string) {
	if cfg.GSO == OffloadOn {
		s.warn("gso", why)
	}
	if cfg.GSOMerge == OffloadOn {
		s.warn("gso_merge", why)
	}
	if cfg.GRO == OffloadOn {
		s.warn("gro", why)
	}
	if cfg.RecvGateBytes > 0 {
		s.warn("recv_gate_bytes", why)
	}
}

func (s *socket) warn(setting, why string) {
	if why == "" {
		why = "the kernel does not support it"
	}
	s.warnings = append(s.warnings, "udp socket: "+setting+" has no effect: "+why)
}
