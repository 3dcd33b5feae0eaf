// Package cluster connects the processes of one trial that run on several machines.
//
// Each machine runs at least one process, its rank. Ranks are numbered from 0. Rank 0 listens on a TCP port, and the
// others dial it: one connection for each part that they play. Every connection is encrypted, and both ends prove that
// they know the same token before anything else is read.
//
// The package carries bytes and compares clocks. What the ranks say to each other is up to the caller.
package cluster

import (
	"cmp"
	"time"
)

// Hello is what a rank says about itself when it dials.
type Hello struct {
	Rank int    `json:"rank"`
	Part string `json:"part"` // what this connection is for
	Host Host   `json:"host"`
	// Task names what the rank was started for, and Build the program. Rank 0 compares them with its own.
	Task   string `json:"task"`
	Build  string `json:"build"`
	Commit string `json:"commit"` // of the program; "" if unknown
}

// Host says where a rank runs.
type Host struct {
	Name    string `json:"name"`
	Machine string `json:"machine"` // changes with every boot; "" if unknown
	CPUs    string `json:"cpus"`    // the processors that the rank may use; "" if unknown
}

// SameClock reports whether two processes run on the same machine, so that their monotonic clocks can be compared. The
// name alone does not tell, because copies of one machine image often share it.
func (h Host) SameClock(o Host) bool { return h.Name == o.Name && h.Machine == o.Machine }

// Hardware identifies the machine below the host. Several hosts can share it, as containers do.
func (h Host) Hardware() string { return cmp.Or(h.Machine, h.Name) }

const (
	greetingTimeout = 10 * time.Second // to prove that a rank knows the token, and to exchange a Hello and its answer
	maxHelloBytes   = 16 << 10         // bytes of a Hello, and of its answer
)
