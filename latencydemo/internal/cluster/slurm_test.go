package cluster

import (
	"strings"
	"testing"
)

func TestFromSlurm(t *testing.T) {
	step := map[string]string{"SLURM_PROCID": "2", "SLURM_NTASKS": "3", "SLURM_STEP_NUM_TASKS": "3", "SLURM_STEP_NODELIST": "n[1-2]", "SLURMD_NODENAME": "n2"}
	for _, tt := range []struct {
		why, name, value string
		want             Slurm
		ok               bool
		err              string
	}{
		{"as srun sets them", "", "", Slurm{Rank: 2, Size: 3, Rank0Host: "n1", Host: "n2"}, true, ""},
		{"srun has not started this process", "SLURM_PROCID", "", Slurm{}, false, ""},
		{"a single task of a larger job", "SLURM_STEP_NUM_TASKS", "1", Slurm{}, false, ""},
		{"no number", "SLURM_PROCID", "x", Slurm{}, false, `SLURM_PROCID="x"`},
		{"no list", "SLURM_STEP_NODELIST", "n[1", Slurm{}, false, `SLURM_STEP_NODELIST="n[1"`},
	} {
		got, ok, err := FromSlurm(func(name string) string {
			if name == tt.name {
				return tt.value
			}
			return step[name]
		})
		switch {
		case tt.err != "":
			if err == nil || !strings.Contains(err.Error(), tt.err) {
				t.Errorf("%s: %v, want %s", tt.why, err, tt.err)
			}
		case err != nil || ok != tt.ok || ok && got != tt.want:
			t.Errorf("%s: %+v, %v, %v, want %+v, %v", tt.why, got, ok, err, tt.want, tt.ok)
		}
	}
}

// sbatch gives its script a rank and a number of tasks, but no step. The variables are those of Slurm 22.05.
func TestBatchScriptIsNoStep(t *testing.T) {
	batch := map[string]string{"SLURM_PROCID": "0", "SLURM_NTASKS": "2", "SLURM_JOB_NODELIST": "n[1-2]", "SLURMD_NODENAME": "n1"}
	if got, ok, err := FromSlurm(func(name string) string { return batch[name] }); ok || err != nil {
		t.Errorf("%+v, %v, %v, want no place and no error", got, ok, err)
	}
}

func TestSlurmCPUWarning(t *testing.T) {
	for _, tt := range []struct {
		why, tasks, cpusPerTask string
		cpus                    int
		warns                   bool
	}{
		{"the default", "2", "", 1, true},
		{"srun -c1", "2", "1", 1, false},
		{"no binding", "2", "", 8, false},
		{"no srun", "", "", 1, false},
	} {
		env := map[string]string{"SLURM_PROCID": "1", "SLURMD_NODENAME": "n2", "SLURM_STEP_NUM_TASKS": tt.tasks, "SLURM_CPUS_PER_TASK": tt.cpusPerTask}
		got := SlurmCPUWarning(func(name string) string { return env[name] }, tt.cpus)
		if (got != "") != tt.warns || tt.warns && !strings.Contains(got, "on n2 has only one CPU") {
			t.Errorf("%s: %q, want a warning: %v", tt.why, got, tt.warns)
		}
	}
}

func TestFirstHost(t *testing.T) {
	for list, want := range map[string]string{
		"": "", "login": "login", "a,b": "a", "n[1-2]": "n1", "n[03,07]": "n03", "rack[2-3]-n[08-11]-ib,login": "rack2-n08-ib",
		"n[": "", "n[]": "", "n[[1]": "",
	} {
		if got := firstHost(list); got != want {
			t.Errorf("%q: %q, want %q", list, got, want)
		}
	}
}

func FuzzFirstHost(f *testing.F) {
	f.Add("rack[2-3]-n[08-11]-ib,login")
	f.Add("n[")
	f.Fuzz(func(t *testing.T, list string) {
		if host := firstHost(list); strings.ContainsAny(host, ",[") {
			t.Errorf("%q: %q is no host", list, host)
		}
	})
}
