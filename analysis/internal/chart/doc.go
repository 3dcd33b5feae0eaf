// Package chart draws benchmark results as SVG and PNG pictures. The pictures are 830 px wide, the width of a README. They
// are legible for colour-blind readers, and on both light and dark pages.
//
// Most pictures plot the medians and confidence intervals of a bycase.MeasuredCase, which summarises the repeated trials of one
// benchmark case. Pictures of a single run are built from the run's record. WriteSession chooses and writes the pictures for a
// whole benchmark session; Render draws one Figure.
//
// The parameters of a case are called factors, and their values levels: in "payload=256 batch=64", the factor payload has the
// level 256. The sides of an A/B comparison, such as base and head, are called arms.
//
// A missing value is never drawn as a point at the bottom of an axis. Zero, "not a number", "all trials invalid" and "not
// measured" each have their own mark beside the plot. A picture with nothing to show is skipped, and WriteSession returns the
// reason. Each picture names the source of its numbers (session, commit, host, sample size) and says whether any times in it are
// latencies or queueing delays.
package chart
