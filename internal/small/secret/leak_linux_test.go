package secret_test

import (
	"bytes"
	"fmt"
	"io/fs"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"felix/internal/machine/subprocess"
	"felix/internal/testkit/racetest"
	"felix/internal/testkit/servertest"
)

// Every secret of these tests begins with mark.
const (
	mark       = "s3cretQ"
	password   = mark + "-password"
	variable   = mark + "-variable"
	felixToken = mark + "-of-felix"
)

// The real commands run against a real nats-server. Nothing that they print or write may hold a secret.
func TestCommandsLeakNothing(t *testing.T) {
	racetest.Heavy(t)
	root, err := filepath.Abs("../../..")
	if err != nil {
		t.Fatal(err)
	}
	server, err := exec.LookPath("nats-server")
	if err != nil {
		if server, err = exec.LookPath(filepath.Join(root, ".bin", "nats-server")); err != nil {
			racetest.Missing(t, "nats-server: scripts/tool nats-server")
		}
	}
	bin := t.TempDir()
	links := map[string]string{".": "systems", server: "nats-server"}
	for _, name := range []string{"latencydemo", "matrix", "analysis"} {
		links[racetest.Command(t, name)] = name
	}
	for target, name := range links {
		if err := os.Symlink(target, filepath.Join(bin, name)); err != nil {
			t.Fatal(err)
		}
	}
	for name, test := range map[string]func(*user){
		"running server": testRunningServer, "token of Felix": testFelixToken, "serve": testServe, "repository": testRepository,
		"WebSocket": testWebSocket,
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			u := &user{t: t, bin: bin, dir: t.TempDir(), private: t.TempDir()}
			test(u)
			u.searchFiles()
		})
	}
}

// shortTrial are the flags of a short trial of NATS.
const shortTrial = "--system nats --awake off --total 200 --warmup 10 --allow-undersized "

// The password of --broker stood in the record four times.
func testRunningServer(u *user) {
	addr := u.startNATS("--user", "alice", "--pass", password)
	demo := "latencydemo " + shortTrial + "--topology external --system-set tls=off --broker "
	u.run(0, "--broker '***@"+addr, demo+"alice:"+password+"@"+addr+" --json - --session once")
	u.run(0, "trial 2", demo+"alice:"+password+"@"+addr+" --repeat 2 -v --json records --out out --session twice")
	u.run(0, "nats", demo+"alice:"+password+"@"+addr+" --dry-run")
	u.run(2, "Authorization Violation", demo+"alice:"+mark+"-wrong@"+addr)
	u.run(2, "***@", "latencydemo alice:"+password+"@"+addr)
	u.run(0, `"valid":true`, fmt.Sprintf(`echo alice:%s >"$PRIVATE/token"; %s --token "$PRIVATE/token" --json -`, password, demo+addr))
	// Only a real binary knows the versions of its libraries.
	u.run(0, `"client":"latencydemo's own, with github.com/nats-io/nats.go v`, demo+"alice:"+password+"@"+addr+" --json -")
	u.run(0, "***@", "matrix sessions show twice")
	u.run(0, "", "analysis report twice")
}

func testWebSocket(u *user) {
	s := servertest.Start(u.t, "nats", servertest.Options{WebSocket: true, NoTLS: true, NoLogin: true})
	signed, masked := "'"+s.URL+"/"+mark+"?a=b@c,"+mark+"&sig="+mark+"'", s.URL+"/***?***"
	u.run(0, masked, "latencydemo "+shortTrial+"--json - --repeat 2 --session s --broker "+signed)
	u.run(0, masked, "matrix sessions show s && analysis report s")
	u.run(0, masked, "matrix rank --system nats --dry-run a="+signed+" "+signed)
	u.run(2, masked, "latencydemo --broker "+signed)
}

// FELIX_AUTH_TOKEN was sent to any server. This one would accept it.
func testFelixToken(u *user) {
	addr := u.startNATS("--auth", felixToken)
	demo := "latencydemo " + shortTrial + "--topology external --system-set tls=off --json - --broker "
	u.run(2, "Authorization Violation", demo+addr)
	u.run(0, `"valid":true`, demo+felixToken+"@"+addr)
}

// talkativeServer prints its secrets. It notes what it was given, and the arguments of the three processes above it: the
// shell, the role that starts servers, and the trial.
const talkativeServer = `#!/bin/sh
echo "starting with $* $DB_SECRET"
echo "$2 $3 $DB_SECRET" >>"$PRIVATE/given"
env | grep -v DB_SECRET >>"$PRIVATE/visible"
pid=$PPID
for _ in shell keeper role trial; do
	cat /proc/$pid/cmdline >>"$PRIVATE/visible"
	grep -qa -e --check /proc/$pid/cmdline && checking=yes # a broken server passes the check, so that a session begins
	pid=$(sed -n 's/^PPid:.//p' /proc/$pid/status)
done
cat "$LATENCYDEMO_LOCK" >>"$PRIVATE/visible" 2>/dev/null
test -e broken && test -z "$checking" && exit 3
exec nats-server -a 127.0.0.1 -p "$1"
`

const serveFlag = ` --serve './server {port} --pass "` + password + `"'`

func testServe(u *user) {
	u.write("server", talkativeServer)
	demo := "unset FELIX_AUTH_TOKEN; DB_SECRET=" + variable + " latencydemo " + shortTrial
	u.run(0, "trial 2", demo+serveFlag+" --repeat 2 --session s")
	u.wantServers("--pass " + password + " " + variable)
	u.run(2, "--pass ***", demo+"--serve './server --pass "+password+"'")
	u.write("broken", "")
	u.run(2, "--pass *** ***", demo+serveFlag)
}

func testRepository(u *user) {
	u.write("repo/server", talkativeServer)
	u.write("grid.yml", "why: a test\nsizes: {total: 200, warmup: 10, allow_undersized: true}\n"+
		"blocks:\n  - why: one\n    base: {payload: 256, awake: off}\n")
	u.write("gate.yml", "grids: [grid.yml]\nlooks: [8]\nsentinel_optional: true\nallow_missing: [p99]\n")
	u.run(0, "", "cd repo && git init -q && git add . && git commit -qm works && touch broken && git add . && git commit -qm broken")

	// Felix's token is for a running broker, so it is set only for the build.
	ab := `matrix ab --repo repo --system nats --bin "$BIN/latencydemo" --gate gate.yml --cooldown 0 --sentinel 0 HEAD~1 HEAD`
	u.run(2, "building with ***, no token", ab+serveFlag+` --build 'API_TOKEN=`+password+
		` sh -c "echo building with \$API_TOKEN, ${FELIX_AUTH_TOKEN:-no} token; false"'`)

	secrets := serveFlag + " --base-set env.DB_SECRET=" + variable + " --head-set env.DB_SECRET=" + variable
	ab = "unset FELIX_AUTH_TOKEN; " + ab + secrets + " --build true --session-dir s"
	u.run(0, "env.DB_SECRET=***", ab+" --dry-run")
	u.run(1, "head FAILED", ab)
	u.wantServers("--pass " + password + " " + variable)

	// Without its records, the session must run its pairs again.
	resume := "unset FELIX_AUTH_TOKEN; matrix ab --resume s"
	u.run(0, "--pass ***", "analysis report s; analysis gate s; matrix sessions show s && mv s/records.jsonl first.jsonl")
	u.run(2, "--serve './server {port} --pass ***' --base-set 'env.DB_SECRET=***'", resume)
	u.run(2, "stores no secrets", resume+serveFlag)
	u.run(2, "keeps its settings", resume+strings.Replace(secrets, "{port}", "{port} -v", 1))
	u.run(2, "keeps its settings", resume+secrets+",payload=64")
	u.run(1, "head FAILED", resume+secrets)
	u.wantServers("--pass " + password + " " + variable)
}

// user runs the commands in dir. Only files in private may hold secrets.
type user struct {
	t                 *testing.T
	bin, dir, private string
}

// run runs a shell command. It must end with code, and print want but no secret.
func (u *user) run(code int, want, command string) {
	u.t.Helper()
	cmd := exec.Command("sh")
	cmd.Stdin = strings.NewReader(command)
	cmd.Dir = u.dir
	cmd.Env = append(cmd.Environ(), "PATH="+u.bin+":"+os.Getenv("PATH"), "BIN="+u.bin, "PRIVATE="+u.private, "TMPDIR="+u.dir,
		racetest.OwnLock(u.dir), "FELIX_AUTH_TOKEN="+felixToken, "LATENCYDEMO_TOKEN="+mark+"-of-the-cluster")
	out, _ := cmd.CombinedOutput()
	if got := cmd.ProcessState.ExitCode(); got != code || !bytes.Contains(out, []byte(want)) {
		u.t.Errorf("%s: exit code %d, want %d and %q:\n%.3000s", command, got, code, want, out)
	}
	u.search("the output of "+command, out)
}

func (u *user) search(where string, text []byte) {
	u.t.Helper()
	if i := bytes.Index(text, []byte(mark)); i >= 0 {
		u.t.Errorf("a secret in %s: %q", where, text[max(0, i-60):min(len(text), i+40)])
	}
}

// searchFiles searches every file that the commands have written.
func (u *user) searchFiles() {
	err := filepath.WalkDir(u.dir, func(name string, entry fs.DirEntry, err error) error {
		if err != nil || !entry.Type().IsRegular() {
			return err
		}
		text, err := os.ReadFile(name)
		u.search(name, text)
		return err
	})
	if err != nil {
		u.t.Error(err)
	}
}

// wantServers checks that the talkative servers since its last call have got their secrets, and have seen no others.
func (u *user) wantServers(secrets string) {
	u.t.Helper()
	given, _ := os.ReadFile(filepath.Join(u.private, "given"))
	if len(given) == 0 || strings.ReplaceAll(string(given), secrets+"\n", "") != "" {
		u.t.Errorf("the servers got %q, want %q each", given, secrets)
	}
	_ = os.Remove(filepath.Join(u.private, "given")) // a missing file is reported above
	visible, _ := os.ReadFile(filepath.Join(u.private, "visible"))
	if !bytes.Contains(visible, []byte("--serve\x00./server")) {
		u.t.Errorf("the servers have not seen the arguments of the trial:\n%q", visible)
	}
	u.search("the environment of the server or the arguments of our processes", visible)
}

func (u *user) write(name, text string) {
	u.t.Helper()
	name = filepath.Join(u.dir, name)
	if err := os.MkdirAll(filepath.Dir(name), 0o755); err != nil {
		u.t.Fatal(err)
	}
	// A shell writes the file. If this process did, a parallel fork could hold it open, and running it would fail.
	cmd := exec.Command("sh", "-c", `cat >"$0" && chmod +x "$0"`, name)
	cmd.Stdin = strings.NewReader(text)
	if err := cmd.Run(); err != nil {
		u.t.Fatal(err)
	}
}

// startNATS starts a nats-server on a free port, and returns its address.
func (u *user) startNATS(args ...string) string {
	u.t.Helper()
	cmd := exec.Command(filepath.Join(u.bin, "nats-server"), append(args, "-a", "127.0.0.1", "-p", "-1")...)
	var printed subprocess.Tail
	cmd.Stderr = &printed
	server, err := subprocess.Start(cmd)
	if err != nil {
		u.t.Fatal(err)
	}
	u.t.Cleanup(server.Kill)
	deadline := time.After(time.Minute)
	for {
		if _, rest, found := strings.Cut(string(printed.Bytes()), "client connections on 127.0.0.1:"); found {
			port, _, _ := strings.Cut(rest, "\n")
			return net.JoinHostPort("127.0.0.1", port)
		}
		select {
		case <-time.After(5 * time.Millisecond):
		case <-deadline:
			u.t.Fatalf("nats-server does not listen:\n%s", printed.Bytes())
		}
	}
}
