package secret_test

import (
	"bytes"
	"fmt"
	"io/fs"
	"math/rand/v2"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"felix/internal/machine/subprocess"
	"felix/internal/small/phrase"
	"felix/internal/small/secret"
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
		"WebSocket": testWebSocket, "commands": testCommands, "stored commands": testStoredCommands,
		"commands of a comparison": testComparedCommands, "empty token": testEmptyToken,
		"drawn commands": testDrawnCommands, "levels": testLevels, "levels of a comparison": testComparedLevels,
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
	u.run(2, " with ***, no token", ab+serveFlag+` --build 'API_TOKEN=`+password+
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

func testEmptyToken(u *user) {
	u.write("token", " \n")
	addr := u.startNATS()
	for _, flags := range []string{"--broker nats://" + addr, "--broker nats://" + addr + " --user alice", "--broker felix://" + addr} {
		u.run(2, "token: the file is empty", "latencydemo --token token "+flags)
	}
}

// These commands hold secrets that nothing gives away. Each notes that it has got its own.
const (
	noteCommand = `./note -a ` + password
	setupFlag   = ` --setup '` + noteCommand + `'`
	faultFlag   = ` --fault 'at=100ms,run=` + noteCommand + `2'`
	keyedServe  = ` --serve 'env SIGNING_KEY=` + variable + ` ./server {port}'`
	plainMatrix = "unset FELIX_AUTH_TOKEN; matrix "
	quickTrials = ` --bin "$BIN/latencydemo" --cooldown 0 ` + shortTrial
)

func (u *user) writeCommands() {
	u.write("note", "#!/bin/sh\necho \"$2\" >>\"$PRIVATE/noted\"\n")
	u.write("server", "#!/bin/sh\necho \"signing with $SIGNING_KEY\"\ntest -e broken && exit 3\nexec nats-server -a 127.0.0.1 -p \"$1\"\n")
}

// wantNoted checks that commands have got these secrets since its last call, and no others.
func (u *user) wantNoted(want ...string) {
	u.t.Helper()
	file := filepath.Join(u.private, "noted")
	noted, _ := os.ReadFile(file)
	_ = os.Remove(file) // a missing file is reported below
	if diff := cmp.Diff(want, phrase.Distinct(strings.Fields(string(noted)))); diff != "" {
		u.t.Errorf("the commands got (-want +got):\n%s", diff)
	}
}

func testCommands(u *user) {
	u.writeCommands()
	u.run(0, "SIGNING_KEY=***", plainMatrix+"run --system nats --awake off --rate 50 --warmup 10 --allow-undersized --cooldown 0"+
		` --bin "$BIN/latencydemo" --trials 1 --session s`+keyedServe+setupFlag+faultFlag+" && matrix sessions show s")
	u.wantNoted(password, password+"2")
	resume := plainMatrix + "run --resume s --trials 2"
	u.run(2, "--serve 'env SIGNING_KEY=*** ./server {port}'", resume)
	u.run(2, "--fault 'at=100ms,run=./note ***", resume+keyedServe+setupFlag)
	u.run(2, "has no case with --setup './note ***", resume+keyedServe+faultFlag+" --setup './note -a "+mark+"'")
	u.run(0, "2 of 2 trials", resume+keyedServe+setupFlag+faultFlag)
	u.wantNoted(password, password+"2")

	u.run(0, "setup=./note·***", plainMatrix+"run --trials 1 --session levels --set 'setup="+noteCommand+","+noteCommand+"2'"+quickTrials)
	u.run(0, "4 of 4 trials", plainMatrix+"run --resume levels --trials 2"+setupFlag+" --setup '"+noteCommand+"2' && analysis report levels")

	u.run(2, "no trial fits", "unset FELIX_AUTH_TOKEN; latencydemo capacity --system nats --budget 1s --session c"+setupFlag)
	u.run(2, "only the digest of a command", "latencydemo capacity --resume c")
	u.run(2, "no trial fits", "unset FELIX_AUTH_TOKEN; latencydemo capacity --resume c --budget 1s"+setupFlag)

	u.write("broken", "")
	u.run(2, "signing with ***", "unset FELIX_AUTH_TOKEN; latencydemo "+shortTrial+keyedServe)
}

// A session that spells out its commands resumes without them, and has the cases of a new one.
func testStoredCommands(u *user) {
	u.writeCommands()
	const command = "./note -a public"
	for _, dir := range []string{"old", "new"} {
		u.run(0, "", plainMatrix+"run --trials 1 --setup '"+command+"' --session "+dir+quickTrials)
	}
	sealed := secret.Seal(command)
	spell := strings.NewReplacer(sealed, command, strings.ReplaceAll(sealed, " ", "·"), strings.ReplaceAll(command, " ", "·"))
	for _, name := range []string{"session.json", "grid.json", "target.json", "records.jsonl"} {
		text, err := os.ReadFile(filepath.Join(u.dir, "old", name))
		if err != nil || !bytes.Contains(text, []byte("***")) {
			u.t.Fatalf("%s has no digest: %v", name, err)
		}
		u.write("old/"+name, spell.Replace(string(text)))
	}
	u.wantNoted("public")
	u.run(0, "2 of 2 trials", plainMatrix+"run --resume old --trials 2")
	u.wantNoted("public")
	u.run(0, "1 case of 2 valid trials", "analysis aggregate old --runs -")
	u.run(0, " 2/1 ", "analysis compare old new")
}

func testComparedCommands(u *user) {
	u.writeCommands()
	u.write("gate.yml", "grids: [ci-latency]\npairs: 6\nmetrics: [p50_ns]\n")
	u.run(0, "", plainMatrix+"ab --head-set env.GOGC=200 --gate gate.yml --sentinel 0 --no-explain --session s"+quickTrials+setupFlag+"; test $? -ne 2")
	u.run(0, "", "analysis claim s --metric p50_ns --keep --out claim.json && mv s/records.jsonl first.jsonl")
	u.wantNoted(password)
	u.run(2, "--setup './note ***", plainMatrix+"ab --resume s")
	u.run(0, "", plainMatrix+"ab --resume s --no-explain"+setupFlag+"; test $? -ne 2")
	u.wantNoted(password)
	reproduce := plainMatrix + `reproduce claim.json --build "$BIN/latencydemo"`
	u.run(2, "the claim stores only the digest", reproduce+" --trust")
	u.run(2, "the claim has no case with", reproduce+" --setup './note -a "+mark+"'")
	u.run(2, "--trust", reproduce+setupFlag) // for GOGC
}

// echoingServer prints its arguments and the variables X and PW, and notes the variables.
const echoingServer = `#!/bin/sh
echo "starting with $* $X $PW"
echo "$X$PW" >>"$PRIVATE/noted"
test -e broken && exit 3
exec nats-server -a 127.0.0.1 -p "$1"
`

// A session of drawn commands, with a secret in each word in turn, holds none of them, and resumes with the same commands.
func testDrawnCommands(u *user) {
	u.write("server", echoingServer)
	r := rand.New(rand.NewPCG(169, 4))
	for session := range 2 {
		var args []string
		for words, at := drawnWords(r), 0; at < len(words); at++ {
			with := slices.Clone(words)
			with[at] = drawnSecret(r, fmt.Sprint(mark, session, "X", at))
			args = append(args, with...)
		}
		serve := " --serve " + phrase.Shell("./server {port} "+phrase.Shell(args...))
		name := fmt.Sprint("s", session)
		u.run(0, "", plainMatrix+"run --trials 1 --session "+name+quickTrials+serve+" --build "+phrase.Shell("echo "+phrase.Shell(args...)))
		u.run(2, "stores no secrets", plainMatrix+"run --trials 2 --resume "+name)
		u.run(0, "2 of 2 trials", plainMatrix+"run --trials 2 --resume "+name+serve+" && matrix sessions show "+name)
		u.run(2, "starting with", "touch broken; unset FELIX_AUTH_TOKEN; latencydemo --session broken"+name+" "+shortTrial+serve+"; code=$?; rm broken; exit $code")
	}
}

func testLevels(u *user) {
	u.write("server", echoingServer)
	const levels = " --set env.X=" + password + ",fast," + variable + " --set env.PW=" + mark
	const serve = " --serve './server {port}'"
	want := func() {
		u.t.Helper()
		file := filepath.Join(u.private, "noted")
		noted, _ := os.ReadFile(file)
		_ = os.Remove(file) // a missing file is reported below
		for _, x := range []string{password, "fast", variable} {
			if !strings.Contains(string(noted), x+mark+"\n") || secret.IsMasked(string(noted)) {
				u.t.Errorf("the servers got %q, want %s", noted, x+mark)
			}
		}
	}
	u.run(0, "***2", plainMatrix+"run --trials 1 --session s"+quickTrials+serve+levels)
	want()
	u.run(2, "PW_1=*** X_1=*** X_2=***", plainMatrix+"run --resume s --trials 2")
	u.run(0, "6 of 6 trials", plainMatrix+"run --resume s --trials 2"+levels)
	want()
	u.run(0, "9 of 9 trials", "export PW_1="+mark+" X_1="+password+" X_2="+variable+"; "+plainMatrix+"run --resume s --trials 3")
	want()
	u.write("broken", "")
	u.run(2, "starting with", plainMatrix+"run --trials 1 --session ended"+quickTrials+serve+levels)
}

func testComparedLevels(u *user) {
	u.write("server", echoingServer)
	u.write("gate.yml", "grids: [ci-latency]\npairs: 6\nmetrics: [p50_ns]\n")
	const sets, serve = " --base-set env.X=" + password + " --head-set env.X=" + variable, " --serve './server {port} -a " + mark + "'"
	u.run(0, "env.X=***2", plainMatrix+"ab --gate gate.yml --sentinel 0 --no-explain --session s"+quickTrials+serve+sets+
		"; test $? -ne 2 && cat s/ab.json && grep -q identity s/ab.json && mv s/records.jsonl first.jsonl && rm \"$PRIVATE/noted\"")
	u.run(2, "--base-set 'env.X=***1' --head-set 'env.X=***2'", plainMatrix+"ab --resume s"+serve)
	u.run(0, "", plainMatrix+"ab --resume s --no-explain"+serve+sets+`; test $? -ne 2 && sort -o "$PRIVATE/noted" "$PRIVATE/noted"`)
	u.wantNoted(password, variable)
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
