package broker

import (
	"strconv"
	"testing"

	"github.com/google/go-cmp/cmp"

	"felix/broker/internal/cache"
)

func TestCacheLimitAndItsCounts(t *testing.T) {
	type use struct{ Megabytes, Evictions int64 }
	scope := Scope{Tenant: "t1", Namespace: "default", Stream: "c"}
	for limit, want := range map[int64]use{0: {10, 0}, 4 << 20: {4, 6}} {
		b := testBroker(t, Config{Caches: []Scope{scope}, CacheMaxBytes: limit}, 0)
		for i := range 10 {
			b.cache.Put(cache.Key{Scope: scope, Name: strconv.Itoa(i)}, make([]byte, 1e6), nil)
		}
		st := b.Stats()
		if diff := cmp.Diff(want, use{st.CacheBytes / 1e6, int64(st.CacheEvictions)}); diff != "" {
			t.Errorf("limit %d (-want +got):\n%s", limit, diff)
		}
	}
}
