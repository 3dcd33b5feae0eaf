package workload

import (
	"fmt"
	"strconv"
)

// Procs is the GOMAXPROCS of every process of a benchmark run.
//
// 0 means auto: the number of processors that Case.CPUs assigns to the process or, if CPUs is not
// set, an equal share of the machine's processors.
type Procs int

const maxProcs = 1024

func (p Procs) String() string {
	if p == 0 {
		return "auto"
	}
	return strconv.Itoa(int(p))
}

// Set parses "auto" or a number.
func (p *Procs) Set(s string) error {
	if s == "auto" {
		*p = 0
		return nil
	}
	n, err := strconv.Atoi(s)
	isCanonical := strconv.Itoa(n) == s // not +5 or 05
	if err != nil || !isCanonical || n < 1 || n > maxProcs {
		return fmt.Errorf("%q: want auto or 1 to %d", s, maxProcs)
	}
	*p = Procs(n)
	return nil
}

// Type returns the format, for the flag's help.
func (p Procs) Type() string { return "auto|N" }

func (p Procs) MarshalText() ([]byte, error)     { return []byte(p.String()), nil }
func (p *Procs) UnmarshalText(text []byte) error { return p.Set(string(text)) }
