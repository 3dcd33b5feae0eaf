package kafka

import (
	"fmt"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/twmb/franz-go/pkg/kgo"

	"felix/internal/testkit/racetest"
	"felix/internal/testkit/servertest"
	"felix/latencydemo/driver"
	"felix/latencydemo/systems/internal/systemtest"
)

type rollbackLog struct {
	driver.Observer
	all []driver.Rollback
}

func (l *rollbackLog) NoteRollback(r driver.Rollback) { l.all = append(l.all, r) }

func TestLossBeginsWithTheFirstNewRecord(t *testing.T) {
	records := func(from, to, firstSecond int64) (p kgo.FetchPartition) {
		for offset := from; offset < to; offset++ {
			p.Records = append(p.Records, &kgo.Record{Offset: offset, Timestamp: time.Unix(firstSecond+offset-from, 0)})
		}
		return p
	}
	loss := kgo.FetchPartition{Err: &kgo.ErrDataLoss{ConsumedTo: 10}}
	gone := []driver.Rollback{{Log: "partition 0 of a", From: 6, To: 10}}
	for name, tt := range map[string]struct {
		fetches []kgo.FetchPartition
		want    []driver.Rollback
	}{
		"from the cut":             {[]kgo.FetchPartition{loss, records(6, 12, 100)}, gone},
		"from the start":           {[]kgo.FetchPartition{loss, records(0, 6, 1), records(6, 12, 100)}, gone},
		"all is still there":       {[]kgo.FetchPartition{loss, records(0, 12, 1)}, nil},
		"a group has read it anew": {[]kgo.FetchPartition{records(6, 12, 100)}, nil},
	} {
		var log rollbackLog
		w := rollbackWatch{server: &driver.Server{Observer: &log}, partitions: map[int32]*partitionEnd{}}
		for _, p := range append([]kgo.FetchPartition{records(0, 10, 1)}, tt.fetches...) {
			w.take("a", &p)
		}
		if diff := cmp.Diff(tt.want, log.all); diff != "" {
			t.Errorf("%s (-want +got):\n%s", name, diff)
		}
	}
}

func TestServerComesBackWithAnOlderStore(t *testing.T) {
	racetest.Only(t, racetest.Clusters)
	t.Setenv("KAFKA_JVM_PERFORMANCE_OPTS", "-XX:TieredStopAtLevel=1 -XX:+UseSerialGC")
	at := driver.Listen{Host: "127.0.0.1", Port: servertest.FreePort(t), Dir: t.TempDir()}
	at.SparePorts[0], at.SparePorts[1] = servertest.FreePort(t), servertest.FreePort(t)
	c := system{}.Serve(new(driver.Trial), at)
	if c.Missing != nil {
		racetest.Missing(t, "Kafka")
	}
	server := servertest.Program{Args: c.Args, Env: c.Env, Dir: at.Dir, Files: c.Files, Install: c.Install}
	const counts = true
	systemtest.OutlastsRollback(t, server, fmt.Sprintf("127.0.0.1:%d", at.Port), caseWith(t, ""), counts)
}
