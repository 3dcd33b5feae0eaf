// Package evidence weighs what trials have found, apart from their figures, and gives every command its exit code.
//
// Of reduces the findings and the anomalies of a record to a Trial. A command collects its trials in a Found, whose Weight
// says what they prove. ExitCode joins that weight with the command's own Outcome for the figures.
package evidence
