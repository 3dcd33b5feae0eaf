// Package cluster connects the processes of a benchmark run that spans several machines.
//
// Each machine runs at least one process. As in MPI, the processes are called ranks and are numbered from 0. Rank 0 leads
// the run and listens on a TCP port. Every other rank dials rank 0, opening one connection per purpose. Connections are
// encrypted, and both ends prove that they know a shared Token before any other data is read.
//
// The package provides only the connections and a way to compare clocks. The protocol between the ranks is up to the
// caller.
package cluster

import (
	"cmp"
	"time"
)

// Hello is the greeting with which a rank identifies itself to rank 0 on each new connection.
type Hello struct {
	Rank int    `json:"rank"`
	Part string `json:"part"` // purpose of this connection, for example "clock 2"
	Host Host   `json:"host"`
	// Task identifies the benchmark configuration, and Build the executable. Rank 0 compares both with its own values.
	Task   string `json:"task"`
	Build  string `json:"build"`
	Commit string `json:"commit"` // commit that the executable was built from; "" if unknown
}

// Host describes the machine on which a rank runs.
type Host struct {
	Name    string `json:"name"`
	Machine string `json:"machine"` // identifies the running kernel and changes with every boot; "" if unknown
	CPUs    string `json:"cpus"`    // the processors that the rank may use; "" if unknown
}

// SameClock reports whether h and o are the same machine, so that their monotonic clocks can be compared. Equal names are
// not sufficient, because copies of a machine image often share a name.
func (h Host) SameClock(o Host) bool { return h.Name == o.Name && h.Machine == o.Machine }

// Hardware identifies the underlying machine, which several hosts (containers, for example) may share.
func (h Host) Hardware() string { return cmp.Or(h.Machine, h.Name) }

const (
	greetingTimeout = 10 * time.Second // time allowed for authentication, the Hello and its answer
	maxHelloBytes   = 16 << 10         // maximum size of an encoded Hello or answer
)
