package host

import (
	"encoding/json"
	"os"
	"reflect"
	"runtime"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"felix/internal/machine/sched"
	"felix/internal/testkit/proctest"
)

// checkReasons checks that every null has a reason, and that no other value has one.
func checkReasons(t *testing.T, i Info) {
	t.Helper()
	v := reflect.ValueOf(i)
	for k := range v.NumField() {
		f := v.Field(k)
		name, _, _ := strings.Cut(v.Type().Field(k).Tag.Get("json"), ",")
		if f.Kind() != reflect.Pointer {
			continue
		}
		if why := i.Unavailable[name]; f.IsNil() != (why != "") {
			t.Errorf("%s: null is %v, reason %q", name, f.IsNil(), why)
		}
	}
}

func TestFactsOfThisMachine(t *testing.T) {
	i := Facts()
	checkReasons(t, i)
	if i.OS != runtime.GOOS || i.Cores < 1 || i.GOMAXPROCS < 1 || len(i.Fingerprint) != 12 {
		t.Errorf("Facts = %+v", i)
	}
	if again := Facts(); again.Fingerprint != i.Fingerprint {
		t.Errorf("fingerprint %s, then %s", i.Fingerprint, again.Fingerprint)
	}
	if runtime.GOOS == "linux" && (i.Kernel == nil || i.MemoryBytes == nil) {
		t.Errorf("kernel and memory are not known: %v", i.Unavailable)
	}
	if _, err := json.Marshal(i); err != nil {
		t.Error(err)
	}
}

func TestFactsOfLinux(t *testing.T) {
	i := Info{Unavailable: map[string]string{}}
	i.readLinux(proctest.Files(map[string]string{
		"proc/cpuinfo":                "processor\t: 0\nmodel name\t: AMD EPYC\nflags\t\t: fpu hypervisor sse\n\nprocessor\t: 1\nmodel name\t: other\n",
		"proc/meminfo":                "MemTotal:        8055276 kB\nMemFree: 1 kB\n",
		"proc/sys/kernel/osrelease":   "6.1.0-9\n",
		"proc/sys/net/core/rmem_max":  "212992\n",
		"proc/sys/net/core/wmem_max":  "many\n",
		"proc/sys/net/ipv4/udp_mem":   "575751\t767670\t1151502\n",
		"proc/self/cgroup":            "0::/\n",
		"sys/fs/cgroup/cpu.max":       "150000 100000\n",
		"sys/class/dmi/id/sys_vendor": "QEMU\n",
	}))
	checkReasons(t, i)
	if *i.CPU != "AMD EPYC" || *i.MemoryBytes != 8055276<<10 || *i.Kernel != "6.1.0-9" || *i.RmemMaxBytes != 212992 ||
		*i.CPUQuotaCores != 1.5 || !*i.Virtualised || *i.Virtualisation != "QEMU" {
		b, _ := json.Marshal(i)
		t.Errorf("Info = %s", b)
	}
	if want := map[string]string{"net.ipv4.udp_mem": "575751 767670 1151502"}; !reflect.DeepEqual(i.Sysctls, want) {
		t.Errorf("sysctls %v, want %v", i.Sysctls, want)
	}
	if why := i.Unavailable["sysctls.net.core.busy_poll"]; !strings.Contains(why, "/proc/sys/net/core/busy_poll") {
		t.Errorf("reason %q does not name the file", why)
	}
	if i.WmemMaxBytes != nil || i.Governor != nil {
		t.Error("what is not there or no number is not null")
	}

	empty := Info{Unavailable: map[string]string{}}
	empty.readLinux(proctest.Files(nil))
	checkReasons(t, empty)
	if why := empty.Unavailable["kernel"]; !strings.Contains(why, "/proc/sys/kernel/osrelease") {
		t.Errorf("reason %q does not name the file", why)
	}
}

func TestARMAndBareMetal(t *testing.T) {
	for _, tt := range []struct {
		name, cpuinfo, model string
		virtualised          *bool
	}{
		{"arm64 has neither model nor flag", "processor: 0\nFeatures : fp\nCPU implementer : 0x41\nCPU part : 0xd0c\n", "arm implementer 0x41 part 0xd0c", nil},
		{"x86 without the flag is bare metal", "model name : X\nflags : fpu\n", "X", new(bool)},
	} {
		i := Info{Unavailable: map[string]string{}}
		i.readLinux(proctest.Files(map[string]string{"proc/cpuinfo": tt.cpuinfo}))
		checkReasons(t, i)
		if *i.CPU != tt.model || !reflect.DeepEqual(i.Virtualised, tt.virtualised) {
			t.Errorf("%s: CPU %q virtualised %v", tt.name, *i.CPU, i.Virtualised)
		}
	}
}

// Two generations of one name get one fingerprint, as in stored records, and differ in their model.
func TestCPUModel(t *testing.T) {
	const epyc = "model name\t: AMD EPYC\nstepping\t: 1\n"
	read := func(cpuinfo string) Info {
		i := Info{Unavailable: map[string]string{}}
		i.readLinux(proctest.Files(map[string]string{"proc/cpuinfo": cpuinfo}))
		checkReasons(t, i)
		return i
	}
	for _, tt := range []struct {
		cpuinfo string
		want    *string
	}{
		{"cpu family\t: 25\nmodel\t\t: 1\n" + epyc, new("family 25 model 1")},
		{"cpu family\t: 26\nmodel\t\t: 2\n" + epyc, new("family 26 model 2")},
		{"CPU implementer\t: 0x41\nCPU part\t: 0xd08\n" + epyc, new("implementer 0x41 part 0xd08")},
		{"model\t\t: IBM pSeries\n" + epyc, nil},
	} {
		got, without := read(tt.cpuinfo), read(epyc)
		if diff := cmp.Diff(tt.want, got.CPUModel); diff != "" {
			t.Errorf("%q (-want +got):\n%s", tt.cpuinfo, diff)
		}
		if got.fingerprint() != without.fingerprint() {
			t.Errorf("%q: the model changes the fingerprint", tt.cpuinfo)
		}
	}
}

func TestBareMetalOfACloud(t *testing.T) {
	i := Info{Unavailable: map[string]string{}}
	i.readLinux(proctest.Files(map[string]string{
		"proc/cpuinfo":                  "model name : X\nflags : fpu\n",
		"sys/class/dmi/id/product_name": "m5.metal\n",
		"sys/class/dmi/id/sys_vendor":   "Amazon EC2\n",
	}))
	if i.Virtualised == nil || *i.Virtualised {
		t.Errorf("virtualised %v, want false", i.Virtualised)
	}
}

func TestFingerprintIgnoresWhatMoves(t *testing.T) {
	kernel, cpu, memory := "6.1", "X", uint64(8<<30)
	a := Info{OS: "linux", Arch: "amd64", Kernel: &kernel, CPU: &cpu, Cores: 2, MemoryBytes: &memory}
	b, less := a, memory-1<<20
	b.MemoryBytes, b.GOMAXPROCS, b.Sysctls = &less, 1, map[string]string{"net.core.busy_poll": "50"}
	b.Topology = &sched.Shape{Sockets: 1, Cores: 1, ThreadsPerCore: 2}
	if a.fingerprint() != b.fingerprint() {
		t.Error("a megabyte, GOMAXPROCS, a sysctl or a known topology makes another host")
	}
	b.Cores = 4
	if a.fingerprint() == b.fingerprint() {
		t.Error("two more cores make the same host")
	}
}

// A container with half a core must not compare with its host. Without a limit, stored fingerprints stay valid.
func TestFingerprintHasTheQuota(t *testing.T) {
	fingerprint := func(cpuMax string) string {
		i := Info{OS: "linux", Arch: "amd64", Cores: 2, Unavailable: map[string]string{}}
		i.readLinux(proctest.Files(map[string]string{
			"proc/cpuinfo": "model name : X\n", "proc/meminfo": "MemTotal: 8388608 kB\n", "proc/sys/kernel/osrelease": "6.1\n",
			"proc/self/cgroup": "0::/\n", "sys/fs/cgroup/cpu.max": cpuMax,
		}))
		return i.fingerprint()
	}
	const stored = "8df6a30aa53e"
	none, half, one := fingerprint("max 100000"), fingerprint("50000 100000"), fingerprint("100000 100000")
	if none != stored {
		t.Errorf("without a limit %s, want %s", none, stored)
	}
	if half == none || one == none || half == one {
		t.Errorf("no limit %s, half a core %s, one core %s: want three fingerprints", none, half, one)
	}
}

// The busy loops of --awake would use up a limit that is not noticed.
func TestQuotaOfTheCgroup(t *testing.T) {
	for _, tt := range []struct {
		name  string
		files map[string]string
		cores float64 // 0: none
	}{
		{"version 2, of the service", map[string]string{
			"proc/self/cgroup":                               "0::/system.slice/run.service\n",
			"sys/fs/cgroup/system.slice/cpu.max":             "max 100000\n",
			"sys/fs/cgroup/system.slice/run.service/cpu.max": "100000 100000\n",
		}, 1},
		{"version 2, the smallest on the way up", map[string]string{
			"proc/self/cgroup":              "0::/a/b\n",
			"sys/fs/cgroup/a/cpu.max":       "50000 100000\n",
			"sys/fs/cgroup/a/b/cpu.max":     "400000 100000\n",
			"sys/fs/cgroup/elsewhere/other": "",
		}, 0.5},
		{"version 1, in a container", map[string]string{
			"proc/self/cgroup":                    "5:memory:/docker/x\n4:cpu,cpuacct:/docker/x\n",
			"sys/fs/cgroup/cpu/cpu.cfs_quota_us":  "250000\n",
			"sys/fs/cgroup/cpu/cpu.cfs_period_us": "100000\n",
		}, 2.5},
		{"version 1, no limit", map[string]string{
			"proc/self/cgroup":                    "4:cpu:/\n",
			"sys/fs/cgroup/cpu/cpu.cfs_quota_us":  "-1\n",
			"sys/fs/cgroup/cpu/cpu.cfs_period_us": "100000\n",
		}, 0},
	} {
		i := Info{Unavailable: map[string]string{}}
		i.readQuota(proctest.Files(tt.files))
		if got := i.CPUQuotaCores; (got == nil) != (tt.cores == 0) || got != nil && *got != tt.cores || got == nil && i.Unavailable["cpu_quota_cores"] != "no limit is set" {
			t.Errorf("%s: %v (%q), want %v", tt.name, got, i.Unavailable, tt.cores)
		}
	}
}

func FuzzCPUInfo(f *testing.F) {
	for _, name := range []string{"/proc/cpuinfo"} {
		if b, err := os.ReadFile(name); err == nil {
			f.Add(b)
		}
	}
	f.Fuzz(func(_ *testing.T, b []byte) {
		parseCPUInfo(b)
	})
}
