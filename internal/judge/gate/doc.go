// Package gate judges a stored session that compares arms.
//
// A gate compares an old version of a program, base, with a new version, head. It fails if head is
// slower with statistical significance. The command matrix runs gates, and the command analysis
// judges their saved records again.
//
// An Experiment is the session's ab.json. Judge turns it and the records into a Result, and Explain into an explanation.
// A File holds the rules from the user's YAML. Package verdicts prints a Result. Package verdict has the
// statistics, and defines arm, pair, case and look.
package gate
