package trial

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"

	"felix/internal/cli"
	"felix/internal/record/finding"
	"felix/latencydemo/driver"
	"felix/latencydemo/internal/adminhttp"
	"felix/latencydemo/internal/prompage"
	"felix/latencydemo/internal/trial/target/sut"
)

// tryPages reads the pages of --broker-admin before the load, and adds a notice for each that gives no figures. It returns the error
// of the first such page in Prometheus's format, which has no other use.
func (t *trial) tryPages(ctx context.Context) (useless error) {
	teller, tells := t.target.(sut.Teller)
	if !tells || len(t.External.Admins()) == 0 || t.SimulatedMachine != nil || t.Rehearsal || t.Remove != "" {
		return nil
	}
	own, pages := teller.Sources(t.access)
	sources := slices.Concat(own, pages)
	errs := make([]error, len(sources))
	var reading sync.WaitGroup
	for i, source := range sources {
		readAtStart := i < len(own) && source.Admin() == t.External.Admin
		reading.Go(func() {
			defer source.Close()
			if source.Admin() != nil && !readAtStart {
				errs[i] = t.tryPage(ctx, source)
			}
		})
	}
	reading.Wait()
	for i, source := range sources {
		if errs[i] != nil {
			t.notices = append(t.notices, finding.CodeUnobserved.Warning("%v", errs[i]))
		}
		if page, isMetrics := source.(*prompage.Source); isMetrics {
			useless = cmp.Or(useless, errs[i])
			if !page.IsServersOwn() {
				t.UnprovenPages = append(t.UnprovenPages, page.Admin().Host)
			}
		}
	}
	return useless
}

func (t *trial) tryPage(ctx context.Context, source driver.Source) error {
	ctx, cancel := context.WithTimeout(ctx, t.Sizes.IdleTimeout)
	defer cancel()
	_, err := source.Ask(ctx)
	hint := "name the server's own page with process_cpu_seconds_total, or leave --broker-admin out"
	switch status, refused := errors.AsType[*adminhttp.StatusError](err); {
	case err == nil:
		return nil
	case refused:
		err = status
	case errors.Is(err, context.DeadlineExceeded):
		err, hint = fmt.Errorf("no answer within %v", t.Sizes.IdleTimeout), "check the URL; a longer --idle-timeout gives the page more time"
	case errors.Is(err, driver.ErrPageTooLarge):
		hint = "let the server put fewer metrics on the page, or leave --broker-admin out"
	}
	return cli.Usagef(adminhttp.Hint(source.Admin(), err, hint), "%s gives no figures: %w", source.Admin().Host, err)
}
