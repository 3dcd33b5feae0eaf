package main

import (
	"fmt"
	"io"
	"strings"
	"text/tabwriter"

	"felix/internal/claim"
	"felix/internal/optional"
	"felix/internal/phrase"
	"felix/internal/runrecord"
)

// exitClaimNotJudged is the exit code of matrix reproduce if the claim cannot be judged on this machine.
const exitClaimNotJudged = 3

// printAnswer prints whether the claim is reproduced, and both figures. It returns the exit code.
func (r *reproduction) printAnswer(w io.Writer) (code int) {
	text, code := r.conclusion()
	fmt.Fprintf(w, "%s%s (exit code %d)\n\n", text, runrecord.UnequalWarning(r.claimed.Unequal), code)
	table := tabwriter.NewWriter(w, 0, 0, 3, ' ', 0)
	if r.claimed.Base != nil {
		base, head := r.claimed.Base.Name, r.claimed.Head.Name
		fmt.Fprintf(table, "\t%s / %s\t%s\t%s\tbuild\tmachine\n", head, base, head, base)
	}
	printFigure(table, "claimed", r.claimed)
	if r.measured != nil {
		printFigure(table, "here", r.measured)
	}
	_ = table.Flush() // Main notices failed writes
	return code
}

// conclusion returns the answer in words, and its exit code.
func (r *reproduction) conclusion() (text string, code int) {
	if r.obstacle != "" {
		return "CANNOT BE JUDGED HERE: " + r.obstacle, exitClaimNotJudged
	}
	low, high := r.claimed.Range()
	inRange := fmt.Sprintf("between %.3f and %.3f", low, high)
	if r.answer == claim.NotReproduced {
		return "NOT REPRODUCED: the ratio certainly does not lie " + inRange, exitFailed
	}
	return "REPRODUCED: the ratio certainly lies " + inRange, exitOK
}

// printFigure writes one row of the table that compares the claimed figure with the measured figure.
func printFigure(table io.Writer, name string, c *claim.Claim) {
	fmt.Fprintf(table, "%s\t%s\t%s\t%s\t%s\n",
		name, c.Figure(), strings.Join(c.Medians(), "\t"), buildName(&c.Head.Build), &c.Host)
}

func buildName(b *runrecord.Build) string {
	if b.Commit == nil {
		return "unknown"
	}
	name := phrase.ShortHash(*b.Commit)
	if optional.OrZero(b.Dirty) {
		name += " with changes"
	}
	return name
}
