package cluster

import (
	"fmt"
	"strconv"
	"strings"
)

// Slurm describes this process's place among the processes that the Slurm job scheduler started
// with one srun command.
type Slurm struct {
	Rank      int    // index of this process, from 0
	Size      int    // total number of processes
	Rank0Host string // the host of rank 0
	Host      string // the host of this process
}

// The environment variables that srun sets. sbatch sets envRank and SLURM_NTASKS for its script too, but only a
// process that srun started has the variables of a step.
const (
	envRank        = "SLURM_PROCID"
	envSize        = "SLURM_STEP_NUM_TASKS"
	envHostList    = "SLURM_STEP_NODELIST"
	envHost        = "SLURMD_NODENAME"
	envCPUsPerTask = "SLURM_CPUS_PER_TASK" // only with --cpus-per-task
)

// FromSlurm reads the environment variables that srun sets. ok is false if this process was not
// started by srun, or if srun started only a single process.
func FromSlurm(getenv func(string) string) (s Slurm, ok bool, err error) {
	if !startedBySrun(getenv) || getenv(envSize) == "1" {
		return Slurm{}, false, nil
	}
	rank, err := intFromEnv(getenv, envRank)
	if err != nil {
		return Slurm{}, false, err
	}
	size, err := intFromEnv(getenv, envSize)
	if err != nil {
		return Slurm{}, false, err
	}
	hostList := getenv(envHostList)
	first := firstHost(hostList)
	if first == "" {
		return Slurm{}, false, fmt.Errorf("%s=%q: want a list of hosts", envHostList, hostList)
	}
	return Slurm{Rank: rank, Size: size, Rank0Host: first, Host: getenv(envHost)}, true, nil
}

func startedBySrun(getenv func(string) string) bool {
	return getenv(envRank) != "" && getenv(envSize) != ""
}

// SlurmCPUWarning returns a warning if srun gave this process its default of one CPU, and otherwise "". cpus is the
// number of CPUs that the process may use.
func SlurmCPUWarning(getenv func(string) string, cpus int) string {
	if !startedBySrun(getenv) || cpus > 1 || getenv(envCPUsPerTask) != "" {
		return ""
	}
	return fmt.Sprintf("the rank on %s has only one CPU, which is Slurm's default: ask for more with srun -c N", getenv(envHost))
}

func intFromEnv(getenv func(string) string, name string) (int, error) {
	text := getenv(name)
	n, err := strconv.Atoi(text)
	if err != nil {
		return 0, fmt.Errorf("%s=%q: want a number", name, text)
	}
	return n, nil
}

// firstHost returns the first host of a Slurm host list, or "" if the list is malformed. Commas
// separate the entries of the list, and brackets within an entry enclose a set of numbers:
//
//	a,b                  ->  a
//	n[01-03,7]-ib,login  ->  n01-ib
//	rack[2-3]-n[08-11]   ->  rack2-n08
func firstHost(list string) string {
	host := ""
	rest := list
	for {
		literal, afterBracket, hasSet := strings.Cut(rest, "[")
		name, _, entryEnds := strings.Cut(literal, ",")
		host += name
		if entryEnds || !hasSet {
			return host
		}
		set, afterSet, closed := strings.Cut(afterBracket, "]")
		number := firstNumber(set)
		if !closed || number == "" {
			return ""
		}
		host += number
		rest = afterSet
	}
}

// firstNumber returns the first number of a set such as "01-03,7", with its leading zeros. It
// returns "" if the set does not begin with a number.
func firstNumber(set string) string {
	firstRange, _, _ := strings.Cut(set, ",")
	number, _, _ := strings.Cut(firstRange, "-")
	if onlyDigits := strings.Trim(number, "0123456789") == ""; !onlyDigits {
		return ""
	}
	return number
}
