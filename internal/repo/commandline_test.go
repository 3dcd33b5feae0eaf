package repo_test

import (
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"
	"unicode/utf8"

	"felix/internal/record/runrecord"
	"felix/internal/record/store"
	"felix/internal/testkit/calm"
	"felix/internal/testkit/racetest"
)

// Every help of every command fits a screen.
func TestHelpFitsAScreen(t *testing.T) {
	racetest.Heavy(t)
	t.Parallel()
	bin := builtPrograms(t)
	commands := [][]string{{"brokerd"}, {"brokerd", "token"}}
	for _, program := range []string{"latencydemo", "matrix", "analysis"} {
		commands = append(commands, []string{program})
		subcommands, _, _ := runProgram(t, bin, "", program, "completion", "bash", "")
		for word := range strings.FieldsSeq(subcommands) {
			commands = append(commands, []string{program, word})
		}
	}
	if len(commands) < 25 {
		t.Fatalf("only these commands: %q", commands)
	}
	for _, command := range commands {
		short, _, code := runProgram(t, bin, "", append(command, "-h")...)
		all, _, codeOfAll := runProgram(t, bin, "", append(command, "--help-all")...)
		if lines := strings.Count(short, "\n"); lines > 40 || lines == 0 || code != 0 || codeOfAll != 0 {
			t.Errorf("%s -h: %d lines, exit codes %d and %d", command, lines, code, codeOfAll)
		}
		for line := range strings.SplitSeq(short+all, "\n") {
			if utf8.RuneCountInString(line) > 100 || strings.Contains(line, "true|false") || strings.Contains(line, "--session-dir") {
				t.Errorf("%s: %s", command, line)
			}
		}
	}
	for command, flags := range map[string]string{
		"latencydemo": "--partitions --reply --backlog --fault --limit --pprof --conn-stats --load", "matrix ab": "--gate --case --explain",
	} {
		help, _, _ := runProgram(t, bin, "", append(strings.Fields(command), "-h")...)
		for flag := range strings.FieldsSeq(flags) {
			if !strings.Contains(help, "\n  "+flag+" ") {
				t.Errorf("%s -h lacks %s", command, flag)
			}
		}
	}
}

// The words of one command work in the others, and a mistake names the way out.
func TestOneCommandLine(t *testing.T) {
	racetest.Heavy(t)
	t.Parallel()
	bin, dir := builtPrograms(t), t.TempDir()
	const small = " --set total=300 --set topology=inprocess --cooldown 0 --no-report"
	for _, tt := range []struct {
		command string
		code    int
		says    string
	}{
		{"latencydemo --total 300 --trials 2 --session-dir a", 0, "median of 2 trials"},
		{"latencydemo --total 300 --repeat=2 --session a", 0, "trial 4"},
		{"analysis table --session-dir a", 0, "p50"},
		{"matrix run --repeat 1 --session b --label first" + small, 0, "p50"},
		{"matrix run --resume b --trials 2 --dry-run", 0, "1 trial already; the rest"},
		{"matrix run --resume=b --trials 2 --dry-run", 0, "1 trial already; the rest"},
		{"matrix run --resume --session-dir b --trials 2 --dry-run", 0, "1 trial already; the rest"},
		{"matrix run --set system=nats,redis --dry-run", 0, "system=redis"},
		{"matrix run --set system=kafak", 2, "did you mean kafka?"},
		{"latencydemo --system kafak", 2, "did you mean kafka?"},
		{"latencydemo --payload 256,1024", 2, "matrix run --set payload=256,1024"},
		{"latencydemo --group-size 1,2", 2, "matrix run --set group_size=1,2"},
		{"latencydemo --fanout 1,100", 2, "write 1100"},
		{"latencydemo capacity --limit max<1s", 2, "want a percentile and a time"},
		{"latencydemo --rate max --inflight 8 --duration 1s", 2, "hint: try the run without --rate"},
		{"latencydemo --system redis --group-size 2", 2, "hint: try the run without --group-size"},
		{"latencydemo --system jetstream --burst 1000", 2, "hint: try the run without --burst"},
		{"latencydemo --system nats --backlog 2000msgs --total 20k", 2, "hint: try the run without --backlog"},
		{"latencydemo capacity --limit p99<0ms", 2, "want a percentile and a time"},
		{"analysis table --formt md", 2, "did you mean --format?"},
		{"latencydemo --total 300 --limit p50<1min --report --session c", 0, filepath.Join("c", "report.html")},
		{"latencydemo --total 300 --slo p50=1ns --report", 3, "p50=1ns is broken"},
		{"latencydemo --total 300 --limit p50<1ns --trials 2 --json -", 3, "n=2 trials"},
		{"latencydemo --total 300 --limit p99<1min", 1, "use --total 1100"},
		{"analysis report c --out limit.html", 0, "limit.html"},
		{"latencydemo capacity --duration 500ms --dry-run", 2, "use --duration 2s"},
		{"latencydemo --duration 200ms --limit p99.999<1min", 1, "is not judged"},
		{"latencydemo --batch 64 --limit p99<1min", 2, "queueing delay"},
		{"latencydemo --limit capacity>5", 2, "this case has no capacity"},
		{"latencydemo --against relay --pairs 2 --limit p50<1s", 2, "cannot be used with --against"},
	} {
		began := time.Now()
		stdout, stderr, code := runProgram(t, bin, dir, strings.Fields(tt.command)...)
		obscured := func(r *runrecord.Record) bool {
			return r.StartedAt.After(began) && runrecord.P50.Obscured(r) != nil && calm.Disturbance(r) != ""
		}
		if tt.code == 3 && code == 1 && slices.ContainsFunc(recordsBelow(t, dir), obscured) {
			t.Run(tt.command, func(t *testing.T) { racetest.Disturbed(t, "the bench's own delays obscure even the median") })
			continue
		}
		if code != tt.code || !strings.Contains(stdout+stderr, tt.says) {
			t.Errorf("%s: exit code %d, want %d and %q:\n%s%s", tt.command, code, tt.code, tt.says, stdout, stderr)
		}
	}
	if page, err := os.ReadFile(filepath.Join(dir, "limit.html")); !strings.Contains(string(page), "p50&lt;1min") {
		t.Errorf("the report of a stored run lacks its limit (%v)", err)
	}
	for _, pattern := range []string{"c/report.html", "results/*-single-*/report.html"} {
		if pages, _ := filepath.Glob(filepath.Join(dir, pattern)); len(pages) != 1 {
			t.Errorf("%s: %q", pattern, pages)
		}
	}
}

// Each script gets a command line as its argument, loads the completion of its first word, and prints the candidates.
var completeIn = map[string]string{
	"bash": `line=${1//=/ = }; read -ra COMP_WORDS <<<"$line"; [[ $1 != *' ' ]] || COMP_WORDS+=(""); COMP_CWORD=$((${#COMP_WORDS[@]} - 1))
		source <("${COMP_WORDS[0]}" completion bash); set -- $(complete -p "${COMP_WORDS[0]}"); "${@: -2:1}" "${COMP_WORDS[0]}"
		for word in "${COMPREPLY[@]}"; do eval "echo $word"; done`,
	"zsh": `autoload -Uz compinit; compinit -u -d .zcompdump; words=("${(@s: :)1}"); CURRENT=$#words; source <($words[1] completion zsh)
		compadd() { print -rl -- "${(@P)2}"; }; $_comps[$words[1]]`,
	"fish": `set program (string split ' ' $argv[-1])[1]; $program completion fish | source; complete -C $argv[-1] | cut -f1`,
}

func TestCompletionInShells(t *testing.T) {
	racetest.Heavy(t)
	t.Parallel()
	bin, dir := builtPrograms(t), t.TempDir()
	const label = "a $(touch hit) b" // it must stay text
	if _, stderr, code := runProgram(t, bin, dir, "latencydemo", "--total", "100", "--session", "results/s", "--label", label); code != 0 {
		t.Fatal(stderr)
	}
	for shell, script := range completeIn {
		t.Run(shell, func(t *testing.T) {
			if _, err := exec.LookPath(shell); err != nil {
				racetest.Missing(t, shell)
			}
			withFlag := "--system=kafka"
			if shell == "bash" {
				withFlag = "kafka"
			}
			for line, want := range map[string][]string{
				"latencydemo ca":               {"calibrate", "capacity"},
				"latencydemo --part":           {"--partitions"},
				"latencydemo --system r":       {"rabbitmq", "redis", "redis-streams"},
				"latencydemo --system=k":       {withFlag},
				"latencydemo --load s":         {"saturate"},
				"latencydemo probe relay --ba": {"--backlog", "--batch"},
				"latencydemo capacity --bu":    {"--budget"},
				"matrix run --grid qu":         {"quick"},
				"matrix ab --ga":               {"--gate"},
				"matrix run --resume a":        {label},
				"matrix sessions show la":      {store.Latest},
				"analysis compare latest a":    {label},
				"analysis gate --format ju":    {"junit"},
			} {
				cmd := exec.CommandContext(t.Context(), shell, "-c", script, shell, line)
				cmd.Dir, cmd.Env = dir, []string{"HOME=" + t.TempDir(), "PATH=" + bin + ":" + os.Getenv("PATH")}
				out, err := cmd.Output()
				got := strings.Split(strings.TrimSpace(string(out)), "\n")
				got = slices.DeleteFunc(got, func(word string) bool { // a session's random id may begin as the label does
					return len(word) == 8 && strings.Trim(word, "0123456789abcdef") == ""
				})
				if slices.Sort(got); err != nil || !slices.Equal(got, want) {
					t.Errorf("%s: %q, want %q: %v", line, got, want, err)
				}
			}
		})
	}
	if _, err := os.Stat(filepath.Join(dir, "hit")); err == nil {
		t.Error("a shell has run a label")
	}
}
