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

// tryPages reads the pages of --broker-admin before the load, and adds a notice for each that gives no figures. It returns
// Observed.UnprovenPages, and the error of the first such page in Prometheus's format, which has no other use.
func (s *system) tryPages(ctx context.Context) (unproven []string, useless error) {
	p := s.sides.plan
	teller, tells := s.target.(sut.Teller)
	if !tells || len(p.External.Admins()) == 0 || p.SimulatedMachine != nil || p.Rehearsal || p.Remove != "" {
		return nil, nil
	}
	own, pages := teller.Sources(s.access)
	sources := slices.Concat(own, pages)
	errs := make([]error, len(sources))
	var reading sync.WaitGroup
	for i, source := range sources {
		readAtStart := i < len(own) && source.Admin() == p.External.Admin
		reading.Go(func() {
			defer source.Close()
			if source.Admin() != nil && !readAtStart {
				errs[i] = s.tryPage(ctx, source)
			}
		})
	}
	reading.Wait()
	for i, source := range sources {
		if errs[i] != nil {
			s.notices = append(s.notices, finding.CodeUnobserved.Warning("%v", errs[i]))
		}
		if page, isMetrics := source.(*prompage.Source); isMetrics {
			useless = cmp.Or(useless, errs[i])
			if !page.IsServersOwn() {
				unproven = append(unproven, page.Admin().Host)
			}
		}
	}
	return unproven, useless
}

func (s *system) tryPage(ctx context.Context, source driver.Source) error {
	patience := s.sides.plan.Sizes.IdleTimeout
	ctx, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	_, err := source.Ask(ctx)
	hint := "name the server's own page with process_cpu_seconds_total, or leave --broker-admin out"
	switch status, refused := errors.AsType[*adminhttp.StatusError](err); {
	case err == nil:
		return nil
	case refused:
		err = status
	case errors.Is(err, context.DeadlineExceeded):
		err, hint = fmt.Errorf("no answer within %v", patience), "check the URL; a longer --idle-timeout gives the page more time"
	case errors.Is(err, driver.ErrPageTooLarge):
		hint = "let the server put fewer metrics on the page, or leave --broker-admin out"
	}
	return cli.Usagef(adminhttp.Hint(source.Admin(), err, hint), "%s gives no figures: %w", source.Admin().Host, err)
}
