package cache

import (
	"maps"
	"math/rand/v2"
	"strconv"
	"testing"
	"testing/synctest"
	"time"

	"github.com/google/go-cmp/cmp"

	"felix/internal/felix/wire"
)

// Values that had expired once stayed, and live ones had to make room for new ones.
func TestExpiredValuesMakeRoom(t *testing.T) { synctest.Test(t, expiredValuesMakeRoom) }

func expiredValuesMakeRoom(t *testing.T) {
	scope := wire.Scope{Tenant: "t1", Namespace: "default", Stream: "c"}
	const maxBytes = 64 << 20
	c := New([]wire.Scope{scope}, maxBytes)
	key := func(name string) Key { return Key{Scope: scope, Name: name} }
	c.Put(key("kept"), []byte("x"), nil)
	soon, value := uint64(1), make([]byte, 1<<20)
	for i := range maxBytes>>20 - 1 {
		c.Put(key(strconv.Itoa(i)), value, &soon)
	}
	time.Sleep(2 * time.Millisecond)
	for i := range 5 {
		c.Put(key("new "+strconv.Itoa(i)), value, nil)
	}
	if c.Get(key("kept")) == nil || c.Get(key("new 0")) == nil {
		t.Error("a value without an end had to make room for expired ones")
	}
	if _, evicted := c.Use(); evicted != 0 {
		t.Errorf("%d expired values count as evicted", evicted)
	}
}

// A put is refused only if the value is more than an equal share of the room, and then it changes nothing.
func TestRefusedPutKeepsEverything(t *testing.T) {
	const maxBytes = 20_000
	scopes := []wire.Scope{{Tenant: "t1"}, {Tenant: "t2"}, {Tenant: "t3"}}
	c, rng := New(scopes, maxBytes), rand.New(rand.NewPCG(1, 2))
	sizes := func() map[Key]int {
		held := map[Key]int{}
		for k, el := range c.entries {
			held[k] = len(el.Value.(*entry).value)
		}
		return held
	}
	var refused, largeStored int
	for range 5000 {
		k := Key{Scope: scopes[rng.IntN(len(scopes))], Name: strconv.Itoa(rng.IntN(10))}
		size := rng.IntN(maxBytes >> rng.IntN(6))
		withinShare := len(k.Name)+size+entryBytes <= maxBytes/len(scopes)
		before := sizes()
		stored := c.Put(k, make([]byte, size), nil)
		after := sizes()
		got, found := after[k]
		switch used, _ := c.Use(); {
		case used > maxBytes, stored && (!found || got != size), !stored && withinShare:
			t.Fatalf("a put of %d bytes to %v, stored %v, leaves %v", size, k, stored, after)
		case !stored && !maps.Equal(before, after):
			t.Fatalf("a refused put of %d bytes (-before +after):\n%s", size, cmp.Diff(before, after))
		case !stored:
			refused++
		case !withinShare:
			largeStored++
		}
	}
	if refused == 0 || largeStored == 0 {
		t.Errorf("%d puts refused and %d large ones stored, want some of each", refused, largeStored)
	}
}
