package service_test

import (
	"encoding/json"
	"fmt"
	"runtime"
	"sync"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"felix/broker/service"
)

func TestThreadsAdaptOnlyOnRequestAndWithoutShards(t *testing.T) {
	for setting, adapts := range map[string]bool{"core_shards=0": runtime.GOMAXPROCS(0) > 1, "core_shards=1": false} {
		o, _ := newOptions(t, setting)
		s, _ := start(t, o)
		before := s.Document().Threads != nil
		stop := s.AdaptThreads()
		during := s.Document().Threads != nil
		stop()
		if diff := cmp.Diff([]bool{false, adapts, false}, []bool{before, during, s.Document().Threads != nil}); diff != "" {
			t.Errorf("%s (-want +got):\n%s", setting, diff)
		}
	}
}

// Nothing but idle connections tells the broker that a collection would be long.
func TestIdleConnectionsTakeAllThreads(t *testing.T) {
	o, token := newOptions(t)
	s, ready := start(t, o)
	const crowd = 260
	var closing sync.WaitGroup
	defer closing.Wait()
	for range crowd {
		c := dial(t, s, ready, token, nil)
		defer closing.Go(func() { c.Close(ended()) }) // one after the other, their sockets would linger for half a minute
	}
	all := runtime.GOMAXPROCS(0)
	defer s.AdaptThreads()()
	poll := time.Tick(10 * time.Millisecond)
	for deadline := time.Now().Add(time.Minute); runtime.GOMAXPROCS(0) != all && time.Now().Before(deadline); {
		<-poll
	}
	if diff := cmp.Diff(all, runtime.GOMAXPROCS(0)); diff != "" {
		t.Errorf("threads (-want +got):\n%s", diff)
	}
}

func TestStreamsAndPagesKeepNoThreads(t *testing.T) {
	const streams = 2100
	o, _ := newOptions(t)
	for i := range streams {
		o.Broker.Streams = append(o.Broker.Streams, fmt.Sprint("t1/default/stream-", i))
	}
	s, ready := start(t, o)
	all := runtime.GOMAXPROCS(0)
	defer s.AdaptThreads()()
	var page service.Document
	_, text := request(t, "GET", ready.AdminURL+"/stats")
	if err := json.Unmarshal([]byte(text), &page); err != nil {
		t.Fatal(err)
	}
	poll := time.Tick(10 * time.Millisecond)
	for deadline := time.Now().Add(time.Minute); runtime.GOMAXPROCS(0) != 1 && time.Now().Before(deadline); {
		<-poll
	}
	if diff := cmp.Diff([]int{all, 1}, []int{page.Process.GOMAXPROCS, runtime.GOMAXPROCS(0)}); diff != "" {
		t.Errorf("threads during the page, and after it (-want +got):\n%s", diff)
	}
}
