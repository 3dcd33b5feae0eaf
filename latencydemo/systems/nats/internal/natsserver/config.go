// Package natsserver configures nats-server, connects to it and asks for its facts, for core NATS and JetStream alike.
package natsserver

import (
	"fmt"

	"github.com/nats-io/nats.go"

	"felix/internal/plan/runsize"
	"felix/latencydemo/driver"
	"felix/latencydemo/systems/internal/clients"
)

var Schemes = []driver.Scheme{{Name: "nats", Port: nats.DefaultPort}, {Name: "tls", TLS: true, Port: nats.DefaultPort}}

// OldStopExitCode is that of a sound nats-server before version 2.11.
const OldStopExitCode = 1

// Names of settings. They are also keys of the server's configuration file.
const (
	SetMaxPending    = "max_pending"
	setWriteDeadline = "write_deadline"
)

// Names of the limits of a stream, which are also settings of JetStream.
const (
	SetMaxBytes      = "max_bytes"
	SetMaxMsgs       = "max_msgs"
	SetMaxPerSubject = "max_msgs_per_subject"
)

// SetMaxUnacked is the setting of JetStream for the messages of a connection that wait for their acks.
const SetMaxUnacked = "max_unacked"

// Settings returns the settings that both systems have.
func Settings() []driver.Setting {
	return []driver.Setting{
		{
			// A lossless run does not raise this limit. That would also move the point at which the server slows the
			// publishers down, and a flood would measure the server's memory.
			Name:    SetMaxPending,
			Help:    "bytes that may wait for a subscriber; from 75 % on, the server slows publishers",
			Default: "64MB",

			SlowReader: driver.SlowCutOff,
		},
		{
			Name:     setWriteDeadline,
			Help:     "how long the server waits for a subscriber before it cuts it off",
			Default:  "10s",
			Lossless: "60s",

			SlowReader: driver.SlowCutOff,
			Deadline:   true,
		},
		clients.PingTimeout,
		tlsFirst,
	}
}

const defaultMaxPayload = 1 << 20

// Command returns the command that starts nats-server, with extraConfig appended to its configuration file.
func Command(t *driver.Trial, at driver.Listen, extraConfig string) driver.Command {
	// Raise max_payload only as far as the workload needs, because the server does not start if max_payload exceeds
	// max_pending.
	maxPayload := max(defaultMaxPayload, t.Case.LargestMessage())

	conf := listenerConfig(t, at)
	conf += fmt.Sprintf("max_payload: %d\n", maxPayload)
	conf += fmt.Sprintf("max_pending: %s\n", t.Set[SetMaxPending])
	conf += fmt.Sprintf("write_deadline: \"%s\"\n", t.Set[setWriteDeadline])
	const defaultMaxConnections = 64 << 10
	if conns := runsize.DemandOf(&t.Case).Conns; conns > defaultMaxConnections {
		conf += fmt.Sprintf("max_connections: %d\n", conns)
	}
	conf += extraConfig
	if at.PprofPort != 0 {
		conf += fmt.Sprintf("prof_port: %d\n", at.PprofPort)
	}
	return driver.Command{
		Args:    []string{"nats-server", "--config", "nats.conf"},
		Files:   map[string]string{"nats.conf": conf},
		Pprof:   at.PprofPort != 0,
		Install: "get it from github.com/nats-io/nats-server/releases, or: go install github.com/nats-io/nats-server/v2@latest",
	}
}

// listenerConfig makes the server take the trial's clients at at.Port.
func listenerConfig(t *driver.Trial, at driver.Listen) string {
	listen := func(port int) string { return fmt.Sprintf("listen: \"%s:%d\"\n", at.Host, port) }
	conf := listen(at.Port)
	if t.TLS {
		order := ""
		if t.Set[tlsFirst.Name] == "on" { // a server before 2.10.4 refuses the key
			order = ", handshake_first: true"
		}
		conf += fmt.Sprintf("tls { cert_file: %q, key_file: %q, timeout: 5%s }\n", at.CertFile, at.KeyFile, order)
	}
	if !t.WebSocket {
		return conf
	}
	if !t.TLS {
		conf += "no_tls: true\n"
	}
	return listen(at.SparePorts[0]) + "websocket {\n" + conf + "handshake_timeout: \"5s\"\n}\n" // it always listens for TCP too
}
