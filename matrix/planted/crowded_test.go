//go:build unix && !race

package planted_test

import (
	"path/filepath"
	"testing"
)

// More than five clients that start late make a trial invalid. At 20 a second, that takes a pause of 300 ms. Fewer clients
// would hardly leak more than the subscribers with which the bench tries the server do.
const smallCrowd = `why: A crowd that a busy machine can carry.
sizes: {duration: 1s, warmup: 20}
blocks:
  - base: {system: redis, payload: 256, awake: off, rate: 200, arrival: poisson, idle_conns: 10, subjects: 10, churn: 20, overload: true}
`

// The gate must take the subjects out for a server without wildcards, fail a head that leaks, and name the churn.
func checkCrowded(t *testing.T, p plantation) {
	p.T = t
	dir := t.TempDir()
	gate := filepath.Join(dir, "gate.yml")
	p.write(filepath.Join(dir, "crowd.yml"), smallCrowd, 0o644)
	p.write(gate, "cost_grids: [crowd.yml]\nmetrics: [rss]\nlooks: [8, 16]\nmax_dropped: 0.5\n", 0o644)
	b := brokenHead{
		name: "crowded", both: "--patterns=false", head: "--leak 500", flags: "--gate " + gate + " --sentinel 0 --explain",
		exits: fails, says: `(?s)RSS.*runs\s+without\s+many\s+subjects`, needs: "churn",
	}
	b.check(t, p)
}
