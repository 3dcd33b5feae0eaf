package usage

import (
	"bufio"
	"bytes"
	"context"
	"debug/buildinfo"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"time"

	"felix/internal/machine/cputime"
	"felix/internal/machine/host"
	"felix/internal/machine/subprocess"
	"felix/internal/small/optional"
	"felix/internal/small/secret"
	"felix/latencydemo/internal/measure/clock"
	"felix/latencydemo/internal/trial/role"
)

const (
	perfTimeout       = 30 * time.Second // to attach, to answer a command, or to end
	perfScriptTimeout = 2 * time.Minute
	perfMaxSize       = "1G" // of the recording; perf ends there
)

// perf samples a server with Linux's perf record. It uses the software clock, which virtual machines have too.
type perf struct {
	ctx     context.Context // cancelled at an interrupt
	file    string          // the recording
	cmd     *exec.Cmd
	output  subprocess.Tail
	process *subprocess.Process
	control *os.File // takes commands
	acks    *os.File // has a line for each command
	ended   bool
	early   bool         // perf had exited before end
	sampled cputime.Span // from begin to end

	// For an estimate of the samples.
	frequency int
	server    *host.Family
	userNs    int64 // at begin

	contained []int  // the processes in containers
	codeRoot  string // has copies of their programs; "" if there are none
}

// startPerf attaches to the server and all that it has started. Sampling waits for begin, because attaching takes a while.
// The paths of its files begin with prefix, and events are the flags that say what to record.
func startPerf(ctx context.Context, server role.Profiled, prefix string, events []string) (*perf, error) {
	const orEndpoint = ", or give the server a pprof endpoint at {pprof}"
	if runtime.GOOS != "linux" {
		return nil, errors.New("perf needs Linux; run there" + orEndpoint)
	}
	program, err := exec.LookPath("perf")
	if err != nil {
		return nil, errors.New("perf is not installed; install it (linux-perf, linux-tools)" + orEndpoint)
	}
	pids := server.PIDs // perf itself follows only what starts later
	p := &perf{ctx: ctx, file: prefix + ".data" + PartSuffix, contained: containedOf(pids), server: host.FamilyOf(pids...)}
	if len(p.contained) > 0 {
		p.codeRoot = prefix + ".code" + PartSuffix
		if err := copyCode(slices.Concat(p.contained, pids), p.codeRoot); err != nil {
			return nil, err
		}
	}
	p.cmd = exec.Command(program, "record",
		"--call-graph", unwinding(pids), "--pid", strings.Trim(strings.ReplaceAll(fmt.Sprint(pids), " ", ","), "[]"),
		"--no-buildid", "--no-buildid-cache", "--no-bpf-event", "--max-size", perfMaxSize, "--output", p.file,
		"--clockid", "monotonic", "--delay=-1", "--control", "fd:3,4")
	p.cmd.Args = append(p.cmd.Args, events...)
	if err := p.start(); err != nil {
		return nil, err
	}
	if err := p.command("disable"); err != nil { // answered once perf has attached
		if p.end(); slices.ContainsFunc(pids, ofOtherUser) {
			err = errors.New("perf may not sample another user's process; run the server as you, as with docker run --user" + orEndpoint)
		}
		return nil, err
	}
	return p, nil
}

// cpuEvents makes perf sample the CPU time of a measurement of this length.
func cpuEvents(planned time.Duration) []string {
	return []string{"--event", "cpu-clock", "--freq", strconv.Itoa(perfFrequency(planned))}
}

// perfFrequency returns the samples per second of CPU time. A sample with its stack has 8 KiB, so a long trial gets fewer.
func perfFrequency(planned time.Duration) int {
	const highest, lowest, samples = 997, 7, 20_000 // odd, so as not to keep step with the server's timers
	return max(lowest, min(highest, int(samples/max(1, planned.Seconds()))|1))
}

// unwinding returns how perf finds the callers. Go always has frame pointers. Compilers of C and Rust leave them out, so perf
// copies the top of the stack and unwinds it later, with the tables that even a stripped program has.
func unwinding(pids []int) string {
	for _, pid := range pids {
		if _, err := buildinfo.ReadFile(fmt.Sprintf("/proc/%d/exe", pid)); err == nil {
			return "fp"
		}
	}
	return "dwarf,8192"
}

func (p *perf) start() error {
	commands, control, err := os.Pipe()
	if err != nil {
		return err
	}
	defer commands.Close() // perf has its own copy
	acks, answers, err := os.Pipe()
	if err != nil {
		return errors.Join(err, control.Close())
	}
	defer answers.Close()
	p.control, p.acks = control, acks
	p.cmd.ExtraFiles = []*os.File{commands, answers}
	p.cmd.Stdout, p.cmd.Stderr, p.cmd.Env = &p.output, &p.output, perfEnviron()
	if p.process, err = subprocess.Start(p.cmd); err != nil {
		return errors.Join(err, control.Close(), acks.Close())
	}
	return nil
}

// perfEnviron keeps perf from downloading symbols, which can take minutes.
func perfEnviron() []string { return append(secret.WithoutOurs(os.Environ()), "DEBUGINFOD_URLS=") }

// command sends a command, and waits until perf has carried it out.
func (p *perf) command(word string) error {
	_ = p.acks.SetReadDeadline(time.Now().Add(perfTimeout)) // a pipe supports it
	_, err := fmt.Fprintln(p.control, word)
	if err == nil {
		_, err = bufio.NewReader(p.acks).ReadString('\n')
	}
	if err != nil {
		p.end()
		return perfError(string(p.output.Bytes()))
	}
	return nil
}

// perfError turns what a failed perf has printed into one line.
func perfError(output string) error {
	mentions := func(texts ...string) bool {
		return slices.ContainsFunc(texts, func(text string) bool { return strings.Contains(output, text) })
	}
	switch {
	case mentions("perf_event_paranoid", "No permission", "Permission denied", "Operation not permitted"):
		return errors.New("perf has no permission; set sysctl kernel.perf_event_paranoid=1, and give a container CAP_PERFMON")
	case mentions("perf not found for kernel"): // Ubuntu's wrapper
		return errors.New("perf is not installed for this kernel; install linux-tools-$(uname -r)")
	case mentions("unknown option"):
		return errors.New("perf is too old; install version 5.10 or later")
	}
	for line := range strings.Lines(output) {
		if line = strings.TrimSpace(line); line != "" && line != "Error:" && !strings.HasPrefix(line, "Events ") {
			return fmt.Errorf("perf failed: %.120s", line)
		}
	}
	return errors.New("perf failed without a message")
}

// samples estimates from the server's time outside the kernel, which perf may see without privileges. The kernel divides the CPU
// time by its ticks, so there is a margin.
func (p *perf) samples() (n int64, growing bool) {
	const margin = 0.8
	used, err := p.server.Usage()
	if err != nil || used.UserNs == nil {
		return 0, false
	}
	return int64(margin * time.Duration(*used.UserNs-p.userNs).Seconds() * float64(p.frequency)), true
}

func (p *perf) begin() error {
	if used, err := p.server.Usage(); err == nil { // otherwise samples fails too
		p.userNs = optional.OrZero(used.UserNs)
	}
	p.sampled.From = clock.New().Now()
	return p.command("enable")
}

func (p *perf) end() {
	if p.ended {
		return
	}
	p.ended, p.sampled.To = true, clock.New().Now()
	p.early = p.process.HasExited()
	p.process.Signal(os.Interrupt)
	p.process.AwaitOrKill(perfTimeout, nil)
	_, _ = p.control.Close(), p.acks.Close() // nothing is buffered
}

// script returns what perf script prints for the recording.
func (p *perf) script(flags []string) (*bytes.Buffer, error) {
	if p.early { // a part of the time would pass for all of it
		return nil, errors.New("perf ended before the trial did: the server has ended, or the recording has reached " + perfMaxSize + "B")
	}
	ctx, cancel := context.WithTimeout(p.ctx, perfScriptTimeout)
	defer cancel()
	var printed, complaints bytes.Buffer
	cmd := exec.CommandContext(ctx, p.cmd.Path, slices.Concat([]string{"script", "--input", p.file}, flags, p.symbolFlags())...)
	cmd.Stdout, cmd.Stderr, cmd.Env = &printed, &complaints, perfEnviron()
	if err := cmd.Run(); err != nil {
		return nil, perfError(complaints.String() + "\n" + err.Error())
	}
	return &printed, nil
}

func (p *perf) profile() (*cputime.ServerProfile, cputime.Timeline, error) {
	printed, err := p.script(cputime.PerfScriptFlags)
	if err != nil {
		return nil, nil, err
	}
	profile, err := cputime.ReadPerfScript(printed)
	if err != nil {
		return nil, nil, err
	}
	if profile.Samples() == 0 {
		return nil, nil, errors.New("perf took no samples; measure for longer")
	}
	profile.AddLines(p.codeRoot)
	return profile, profile.TakeTimeline(p.sampled), nil
}
