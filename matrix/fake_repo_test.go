//go:build unix

package main

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
)

// repo is a repository whose commits matrix builds in a test.
type repo struct {
	b   *bench
	dir string
}

// newRepo makes an empty repository of module felix. The commands of b then run inside it.
func newRepo(b *bench) *repo {
	b.t.Helper()
	binary, err := os.Executable() // a fakeProgram passes its name on, which the launcher would not see
	if err != nil {
		b.t.Fatal(err)
	}
	b.env = append(b.env, "FAKE_BIN="+binary, "GOFLAGS=-mod=mod", "GOWORK=off")
	r := &repo{b: b, dir: filepath.Join(b.dir, "repo")}
	r.write("go.mod", "module felix\n\ngo 1.26\n")
	r.write("latencydemo/main.go", fakeBench)
	r.git("init", "-q", "-b", "main")
	b.dir = r.dir
	return r
}

// fakeBench is the source of a latencydemo. What it does is decided by fakeBrokerFile.
const (
	fakeBench      = "package main\n\nimport \"felix/broker\"\n\nfunc main() { broker.Run() }\n"
	fakeBrokerFile = "broker/broker.go"
)

// fakeProgram returns a source for fakeBrokerFile. It replaces itself with the test binary, which then acts as a fake trial.
// does is its FAKE_AB; "" keeps that of the test.
func fakeProgram(does string) string {
	return fmt.Sprintf(`package broker

import (
	"os"
	"syscall"
)

func Run() {
	if does := %q; does != "" {
		os.Setenv("FAKE_AB", does)
	}
	panic(syscall.Exec(os.Getenv("FAKE_BIN"), os.Args, os.Environ()))
}
`, does)
}

// fakeGo builds a fakeProgram in milliseconds, as a shell script. Like the compiler, it quotes a source that is none. For
// go run of analysis it only notes the arguments.
const fakeGo = `#!/bin/sh
test "$1 $2" = "run felix/analysis" && shift 2 && exec echo "$*" >>"$FAKE_STATE/analysis"
test "$1" = build || exit 1
until test "$1" = -o; do shift; done
source=broker/broker.go
test "$3" = -overlay && source=$(sed 's,.*"broker/broker.go":"\([^"]*\)".*,\1,' "$4")
does=$(sed -n 's/.*does := "\(.*\)";.*/\1/p' "$source")
test -n "$does" || { cat "$source"; exit 1; }
cat >"$2" <<END
#!/bin/sh
# $(cksum <"$source")
case \$0 in */head/*) export ARM=head ;; esac
FAKE_AB=$does exec "${0%/*}/latencydemo" "\$@"
END
chmod +x "$2"
`

// useFakeGo puts fakeGo in place of the go command, for tests that build many commits.
func (r *repo) useFakeGo() {
	r.b.t.Helper()
	bin := r.b.t.TempDir()
	// A shell writes the script. If this process did, a parallel fork could hold it open, and running it would fail.
	write := exec.Command("sh", "-c", `cat >go && chmod +x go && ln -s "$0" latencydemo`, executable(r.b.t))
	write.Dir, write.Stdin = bin, strings.NewReader(fakeGo)
	if out, err := write.CombinedOutput(); err != nil {
		r.b.t.Fatalf("%v: %s", err, out)
	}
	r.b.env = append(r.b.env, "PATH="+bin+":"+os.Getenv("PATH"))
}

func (r *repo) write(name, text string) {
	r.b.t.Helper()
	name = filepath.Join(r.dir, name)
	if err := os.MkdirAll(filepath.Dir(name), 0o755); err != nil {
		r.b.t.Fatal(err)
	}
	if err := os.WriteFile(name, []byte(text), 0o644); err != nil {
		r.b.t.Fatal(err)
	}
}

func (r *repo) git(args ...string) string {
	r.b.t.Helper()
	cmd := exec.Command("git", args...)
	cmd.Dir, cmd.Env = r.dir, r.b.env
	out, err := cmd.CombinedOutput()
	if err != nil {
		r.b.t.Fatalf("git %v: %v\n%s", args, err, out)
	}
	return strings.TrimSpace(string(out))
}

// commit commits everything, with tag as its message and its tag.
func (r *repo) commit(tag string) {
	r.b.t.Helper()
	r.git("add", "-A")
	r.git("commit", "-q", "-m", tag)
	r.git("tag", tag)
}
