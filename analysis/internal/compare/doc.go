// Package compare computes how benchmark results differ between a baseline, "base", and a candidate,
// "head".
//
// A trial is one run of a benchmark case, and a session is a series of trials. A cell holds the trials
// of one case on one build and host. The package compares cell by cell, in one of two ways:
//
//   - Sessions compares two sessions, for example from before and after a commit. If each has measured its commit beside
//     a common base, it compares their ratios to that.
//   - Levels compares the values of one parameter within a session, such as payload=256 and
//     payload=4096. The parameter is called a factor, and its values levels.
//
// Each metric of each cell gives a Row, with the ratio head/base, its confidence interval, and any data
// quality problems. A Pool averages one metric over the cells. All intervals of a comparison share one risk of 5 %.
//
// Report.FailOn asks whether a regression is shown. To rule one out takes pairs of trials that ran close together, and
// is the job of the command "analysis gate".
package compare
