package history

import (
	"slices"

	"felix/internal/record/store"
)

// JoinSplit joins the sessions that have shared the cases of one grid at one commit, as the jobs of a CI service do. Otherwise the
// series of all but the last job would seem to have ended. A session that repeats a case begins a new point of the history. The
// sessions must be in the order of Sort, which the result keeps.
func JoinSplit(sessions []*store.Session) (joined []*store.Session) {
	var groups [][]*store.Session // each newest first
	for _, s := range sessions {
		i := len(groups) - 1
		for i >= 0 && !ofOneMeasurement(groups[i][0], s) {
			i--
		}
		if i < 0 || slices.ContainsFunc(groups[i], func(earlier *store.Session) bool { return shareACase(earlier, s) }) {
			groups = append(groups, []*store.Session{s})
		} else {
			groups[i] = slices.Insert(groups[i], 0, s)
		}
	}
	for _, group := range groups {
		sourceOf := map[string]*store.Session{}
		for _, s := range group {
			for _, key := range s.Grid.Keys() {
				sourceOf[key] = s
			}
		}
		joined = append(joined, store.Join(group, sourceOf))
	}
	return joined
}

func ofOneMeasurement(a, b *store.Session) bool {
	bothPlain := !a.IsJoined() && !b.IsJoined() && len(a.Grid.Keys()) > 0 && len(b.Grid.Keys()) > 0
	return bothPlain && a.Kind == b.Kind && gridOf(a) == gridOf(b) && a.Label == b.Label && a.SameServer(b)
}

func shareACase(a, b *store.Session) bool {
	keys := b.Grid.Keys()
	return slices.ContainsFunc(a.Grid.Keys(), func(key string) bool { return slices.Contains(keys, key) })
}

// member returns the one session that has measured the point.
func (p *Point) member() *store.Session { return p.Session.MemberWith(p.Key) }
