// Package engine makes the experiment of a Comparison, and has the policy of the gate. It knows no flags: a command makes a Draft. The
// rules of the verdict are in internal/judge/verdict.
//
// The terms used throughout are:
//
//   - arm: one of the compared builds, with its settings; usually base (old) or head (new).
//   - pair: one trial of each arm on the same case. The first pair warms up and is discarded.
//   - gate: the rules, from a YAML file, that decide whether head is worse.
//   - look: a number of pairs after which the gate tries to decide, for example 12, 20 and 30.
package engine
