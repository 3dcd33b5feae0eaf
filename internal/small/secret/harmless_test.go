package secret_test

import (
	"math/rand/v2"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"felix/internal/small/phrase"
	"felix/internal/small/secret"
)

func TestOnlyHarmlessWordsStay(t *testing.T) {
	for command, want := range map[string]string{
		"redis-server --port {port} -a s3cret":                "redis-server --port {port} -a ***",
		`redis-server --user ops on ">s3cret"`:                "redis-server --user *** on ***",
		"curl -u ci:s3cret -O https://h/s3cret && make":       "curl -u *** -O *** && make",
		`curl -H "Authorization: Bearer s3cret"`:              "curl -H ***",
		"./server hunter -phunter -p 123456 --x=hunter -a Zm": "./server *** *** -p *** --x=*** -a ***",
		"./server --appendonly s3cret --s3cret c2VjcmV0MQ==":  "./server --appendonly *** *** ***",
		"./server -c 'hunter two' >hunter 2>&1":               "./server -c *** >*** 2>&1",
		`sh -c "./server -a hunter"`:                          "sh -c './server -a ***'",
		"./server -a $(echo x)hunter \"$(echo hunter)\"":      "./server -a $(echo ***)*** ***",
		"./server - <<END\nhunter\nEND":                       "./server - <<***\n***\n***",
		`./server -a '$ecret' -b \$ecret --c='$x'`:            "./server -a *** -b *** --c=***",
		"docker run -u redis:1234 redis:7":                    "docker run -u *** redis:7",
		"./server -a ${PW:-hunter} -b $PW-hunter":             "./server -a *** -b ***",
	} {
		if diff := cmp.Diff(want, secret.Command(command)); diff != "" {
			t.Errorf("%s: %s", command, diff)
		}
	}
}

func TestUsualCommandsStayWhole(t *testing.T) {
	for _, command := range []string{
		`redis-server --port {port} --dir {dir} --appendonly yes --appendfsync "$FSYNC"`,
		"redis-server my.conf --bind 127.0.0.1 --port {port} --save '' --appendfsync everysec --maxmemory 1gb",
		"nats-server -a 127.0.0.1 -p {port} -js -sd {dir}", "go build -o server ./cmd/server && make -j4 release", "cargo build --release",
	} {
		if diff := cmp.Diff(command, secret.Command(command)); diff != "" {
			t.Error(diff)
		}
	}
}

func TestCommandsOfTheManualStayWhole(t *testing.T) {
	pages, _ := filepath.Glob("../../../docs/*/*.md")
	found := 0
	for _, page := range append(pages, "../../../README.md") {
		text, err := os.ReadFile(page)
		if err != nil {
			t.Fatal(err)
		}
		for _, m := range commandInPage.FindAllStringSubmatch(string(text), -1) {
			if command := m[1] + m[2]; !strings.Contains(command, "s3cret") && secret.Command(command) != command {
				t.Errorf("%s: %s", page, secret.Command(command))
			}
			found++
		}
	}
	if found < 10 {
		t.Errorf("only %d commands", found)
	}
}

var commandInPage = regexp.MustCompile(`--(?:serve|build) '([^']+)'|(?m)^ *(?:serve|build): (.+)`)

// A session resumes although a file that its command names has come or gone.
func TestFilesThatExistStay(t *testing.T) {
	dir := t.TempDir()
	if err := os.WriteFile(filepath.Join(dir, "settings"), nil, 0o600); err != nil {
		t.Fatal(err)
	}
	const command = "./server settings hunter"
	with, without := secret.Args([]string{"--serve", command, "--serve-dir", dir})[1], secret.Command(command)
	got := []any{with, without, secret.Fits("--serve", with, command), secret.Fits("--serve", without, command),
		secret.Fits("--serve", with, "./server other hunter"), secret.Fits("--serve", with, command+" -v")}
	if diff := cmp.Diff([]any{"./server settings ***", "./server *** ***", true, true, false, false}, got); diff != "" {
		t.Error(diff)
	}
}

func TestLevelsInArgs(t *testing.T) {
	for args, want := range map[string]string{
		"--set env.PW=s3cret --set=env.KEY=a,b --set env.MODE=hunter": "--set env.PW=*** --set=env.KEY=***1,***2 --set env.MODE=***",
		"--set env.FSYNC=always,everysec,no --only env.FSYNC=always":  "",
		"--set env.N=1,64,4KiB --set env.GOGC=400 --set env.AUTH=off": "",
		"--set env.O=-a,fast,B2 --only env.O=B2":                      "--set env.O=***1,fast,***2 --only env.O=***",
		"--base-set env.M=hunter --head-set env.M=hunter,env.N=fast":  "--base-set env.M=*** --head-set env.M=***,env.N=fast",
		"--arm a:env.M=X1 --arm b:env.M=X2 --arm c:env.M=X1":          "--arm a:env.M=***1 --arm b:env.M=***2 --arm c:env.M=***1",
	} {
		if want == "" {
			want = args
		}
		for _, given := range []string{args, want} {
			if diff := cmp.Diff(strings.Fields(want), secret.Args(strings.Fields(given))); diff != "" {
				t.Errorf("%s: %s", given, diff)
			}
		}
	}
}

// drawnWords returns the arguments of a command, among them options, known ones too, values and placeholders.
func drawnWords(r *rand.Rand) (words []string) {
	pool := []string{"-a", "-u", "-H", "-c", "-e", "--user", "--appendonly", "--port", "-j", "--", "on", "{port}", "run", "127.0.0.1", "--x=1", "my.conf"}
	for range 1 + r.IntN(5) {
		words = append(words, pool[r.IntN(len(pool))])
	}
	return words
}

// drawnSecret returns a word that holds value, as passwords stand in commands.
func drawnSecret(r *rand.Rand, value string) string {
	forms := []string{
		"%", "%", ">%", "ci:%", "Authorization: Bearer %", "-p%", "--%", "--x=%", "--port=%", "k=%", "K=%", "%==", "https://h/%", "127.0.0.1:%",
		"{port}%", `{"k": "%"}`, "/%", "redis:%",
	}
	return strings.ReplaceAll(forms[r.IntN(len(forms))], "%", value)
}

func TestNoWordOfACommandKeepsASecret(t *testing.T) {
	r := rand.New(rand.NewPCG(169, 3))
	for range 300 {
		words := drawnWords(r)
		for at := range words {
			with := slices.Clone(words)
			with[at] = drawnSecret(r, []string{"Qx7Zq9", randomSecret(r)}[r.IntN(2)])
			command := []string{"./server ", "make ", "docker ", "cd .. && env A=1 curl ", "sh "}[r.IntN(5)] + phrase.Shell(with...)
			for range r.IntN(3) {
				command = phrase.Shell("sh", "-c", command)
			}
			stored := secret.Command(command)
			if strings.Contains(stored, "Qx7") || strings.Contains(stored, "Zq9") {
				t.Fatalf("%s is stored as %s", command, stored)
			}
			if again := secret.Command(stored); again != stored || !secret.Fits("--serve", stored, command) {
				t.Fatalf("%s does not fit %s, or that becomes %s", command, stored, again)
			}
		}
	}
}
