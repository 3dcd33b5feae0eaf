// Package explain says why one side of a benchmark comparison is slower than the other. From the run
// records of both sides, base and head, it works out what changed, where, and what stayed the same.
// Base is the reference, and a trial is one benchmark run. For example:
//
//	effect     p50 is 11.4 % higher [9.58, 13.4]: 202.8 -> 226.2 us
//	where      broker ingress takes 20.3 us longer [20.2, 20.3], of 23.1 us in all: 1.06 -> 21.3 us
//
// It works in three steps:
//
//  1. Did a result, such as the median latency, change? Such a change is an effect.
//  2. Which place is responsible? A place is a stage of the message path, a connection, a queue or
//     a process. It is named only if its change is statistically significant.
//  3. What else changed?
//
// Each step corrects for multiple comparisons. OfRuns tells what happened in a single run instead. Only it,
// AllEpisodes and ReadProfiles read files. Package explained has the words.
package explain
