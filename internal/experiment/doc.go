// Package experiment measures a Plan: arms, their cases, and a budget. It has the one loop of all commands that run more than one trial.
//
// A Policy says what to measure next, and when to stop. It decides from the trials so far, so a session that is resumed goes on like
// one that was never stopped. The Experiment does the rest: it creates or resumes the session, estimates the time, keeps the budget,
// lets trials take turns where that is fair, and reports its Progress.
//
// Repeats, Paired, Searches and Suspects are policies. Those of the gate and of a ranking choose cases and arms for Pairs.
//
// Package session defines trial, case and arm.
package experiment
