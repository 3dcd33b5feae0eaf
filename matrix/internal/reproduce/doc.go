// Package reproduce implements matrix reproduce: it measures a claim again, as a comparison of package ab, which defines
// arm and pair.
package reproduce
