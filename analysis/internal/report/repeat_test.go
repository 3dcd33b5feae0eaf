package report

import (
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
)

func TestFilesThatACommandNeeds(t *testing.T) {
	for command, want := range map[string]string{ // its words have | between them
		"matrix|ab|origin/main|--grid|ci-latency|--results|/tmp/out|--markdown=a/b.md":                       "",
		"matrix|rank|nats|redis://h:1/0|old.yml|--rate|2000|--set|env.A=1.5,2.5":                             "old.yml",
		"matrix|ab|--gate=my/gate.yml|--token|pw|--tls-ca|***|--base-target|nats://h":                        "my/gate.yml pw",
		"matrix|run|--serve|redis-server my.conf --dir {dir} --logfile {dir}/a.conf >/dev/null":              "my.conf",
		"latencydemo|--serve|src/redis-server --include=/etc/r.conf --requirepass ***|--setup|./prepare":     "src/redis-server /etc/r.conf ./prepare",
		"matrix|run|--serve|docker run -p {port}:6379 library/redis:7|--bin|latencydemo|--limit|p99 < 1.5ms": "latencydemo",
	} {
		if diff := cmp.Diff(want, strings.Join(filesOf(strings.Split(command, "|")), " ")); diff != "" {
			t.Errorf("%s (-want +got):\n%s", command, diff)
		}
	}
}
