package cluster

import (
	"fmt"
	"strconv"
	"strings"
)

// Slurm describes this process's place among the processes that the Slurm job scheduler started with one srun command.
type Slurm struct {
	Rank  int    // index of this process, from 0
	Size  int    // total number of processes
	First string // the host of rank 0
	Host  string // the host of this process
}

// FromSlurm reads the environment variables that srun sets. ok is false if this process was not started by srun, or if srun
// started only a single process.
func FromSlurm(getenv func(string) string) (s Slurm, ok bool, err error) {
	startedBySrun := getenv("SLURM_PROCID") != "" && getenv("SLURM_NTASKS") != ""
	if !startedBySrun || getenv("SLURM_NTASKS") == "1" {
		return s, false, nil
	}
	for name, field := range map[string]*int{"SLURM_PROCID": &s.Rank, "SLURM_NTASKS": &s.Size} {
		if *field, err = strconv.Atoi(getenv(name)); err != nil {
			return s, false, fmt.Errorf("%s=%q: want a number", name, getenv(name))
		}
	}
	s.First, s.Host = firstHost(getenv("SLURM_STEP_NODELIST")), getenv("SLURMD_NODENAME")
	if s.First == "" {
		return s, false, fmt.Errorf("SLURM_STEP_NODELIST=%q: want a list of hosts", getenv("SLURM_STEP_NODELIST"))
	}
	return s, true, nil
}

// firstHost returns the first host of a Slurm host list, or "" if the list is malformed. For example, the first host of
// "n[01-03,7]-ib,login" is "n01-ib".
func firstHost(list string) string {
	var host strings.Builder
	for i := 0; i < len(list) && list[i] != ','; i++ {
		if list[i] != '[' {
			host.WriteByte(list[i])
			continue
		}
		// Replace a bracketed set such as [01-03,7] with its first number.
		end := strings.IndexByte(list[i:], ']')
		if end < 0 {
			return ""
		}
		set := list[i+1 : i+end]
		number := set[:strings.IndexAny(set+",", ",-")] // the appended comma guarantees a match
		if number == "" || strings.Trim(number, "0123456789") != "" {
			return ""
		}
		host.WriteString(number)
		i += end
	}
	return host.String()
}
