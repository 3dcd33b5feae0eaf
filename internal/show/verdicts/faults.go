package verdicts

import (
	"fmt"
	"slices"

	"felix/internal/judge/verdict"
	"felix/internal/record/finding"
	"felix/internal/small/phrase"
)

// faultSummary returns both counts for a headline, given the names of the arms: "lost messages in 5 trials of head, 0 of base".
func faultSummary(fs verdict.Faults, head, base string) string {
	found := fs.Found()
	var causes []finding.Cause
	for _, f := range fs {
		if f.Head > 0 && !f.Unread {
			causes = append(causes, f.Causes...)
		}
	}
	shares := fs.GuiltyShares()
	if shares == nil && found.Faults.Head+found.Outliers.Head == 0 && len(found.Shares) > 0 {
		shares = &found.Shares[0]
	}
	what, total := "faults", found.Faults
	switch causes = slices.Compact(causes); {
	case shares != nil:
		return fmt.Sprintf("more messages %s in %s than in %s", shares.Kind, head, base)
	case total.Head == 0 && found.Outliers.Head == 0:
		what, total = string(finding.CauseUnchecked), found.Unread
	case total.Head == 0:
		what, total = "several times worse", found.Outliers
	case len(causes) == 1:
		what = string(causes[0])
	}
	return fmt.Sprintf("%s in %s of %s, %d of %s", what, phrase.Count(total.Head, "trial"), head, total.Base, base)
}
