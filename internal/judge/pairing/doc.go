// Package pairing is the one place where two sides are compared in pairs of trials. It groups records into rounds and pairs, reads
// a figure from them, allows for shared servers, and estimates head/base with its interval. It decides nothing: the gate, a
// ranking, a claim and a comparison each apply their own tests to what it gives.
//
// The sides are called arms: base is the old version and head the new one. A pair is one trial of each arm, run back to back.
// With more than two arms, one trial of each is called a round.
package pairing
