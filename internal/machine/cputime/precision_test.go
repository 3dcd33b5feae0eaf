package cputime

import (
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
)

func TestPercentIsNoFinerThanItsSamples(t *testing.T) {
	for _, tt := range []struct {
		share   float64
		samples int64
		want    string
	}{
		{0.486, 107, "50 %"}, {0.019, 107, "<5 %"}, {0, 107, "0 %"},
		{0.486, 1000, "49 %"}, {0.004, 1000, "<1 %"}, {1, 1000, "100 %"},
		{0.486, 200_000, "48.6 %"},
	} {
		if got := Percent(tt.share, tt.samples); got != tt.want {
			t.Errorf("Percent(%v, %d) = %q, want %q", tt.share, tt.samples, got, tt.want)
		}
	}
}

// topOf returns the top functions of a server whose stacks, in the words of perf, have so many samples each.
func topOf(t *testing.T, samples map[string]int, asFelix bool) (top []string) {
	t.Helper()
	var text strings.Builder
	for stack, n := range samples {
		text.WriteString(strings.Repeat("1000\n\t1 "+strings.ReplaceAll(stack, ";", "\n\t1 ")+"\n\n", n))
	}
	p, err := ReadPerfScript(strings.NewReader(text.String()))
	if err != nil {
		t.Fatal(err)
	}
	if asFelix {
		p.p.Comments = nil
	}
	var r Report
	if _, err := r.Add(Source{}, stored(t, p)); err != nil {
		t.Fatal(err)
	}
	for _, f := range r.Processes[0].Top(ReportedFunctions) {
		top = append(top, f.Function+": "+string(f.Group))
	}
	return top
}

func TestTop(t *testing.T) {
	const (
		kernel  = " ([kernel.kallsyms]);"
		wrapper = "syscall.RawSyscall6 (/b);felix/internal/felix/transport.(*rawCall).try (/b);internal/poll.(*FD)."
	)
	for _, tt := range []struct {
		name    string
		samples map[string]int
		asFelix bool
		want    []string
	}{
		{"too few samples", map[string]int{"often (/b)": RankedSamples, "seldom (/b)": RankedSamples - 1}, false, []string{"often: server's code"}},
		{"one wrapper for both directions", map[string]int{
			wrapper + "RawWrite (/b);felix/internal/felix/transport.out (/b)": 30,
			wrapper + "RawRead (/b);felix/internal/felix/transport.in (/b)":   20,
		}, true, []string{"felix/internal/felix/transport.out: sending to sockets", "felix/internal/felix/transport.in: receiving from sockets"}},
		{"a send on loopback also receives", map[string]int{
			"sock_def_readable" + kernel + "tcp_v4_rcv" + kernel + "__x64_sys_write" + kernel + "reply (/b)": 40,
			"tcp_recvmsg" + kernel + "__GI___libc_read (/lib/libc.so.6);parse (/b)":                          30,
			"do_epoll_wait" + kernel + "__x64_sys_epoll_wait" + kernel + "readLoop (/b)":                     20,
		}, false, []string{"reply: sending to sockets", "parse: receiving from sockets", "readLoop: other socket calls"}},
	} {
		if diff := cmp.Diff(tt.want, topOf(t, tt.samples, tt.asFelix)); diff != "" {
			t.Errorf("%s (-want +got):\n%s", tt.name, diff)
		}
	}
}
