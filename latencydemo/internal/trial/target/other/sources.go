package other

import (
	"slices"

	"felix/internal/small/optional"
	"felix/latencydemo/driver"
	"felix/latencydemo/internal/prompage"
	"felix/latencydemo/internal/trial/role"
)

// Sources makes o a sut.Teller.
func (o *otherSystem) Sources(a *role.Access) (own, pages []driver.Source) {
	first, err := o.server(a)
	if err != nil { // the clients report that
		return nil, nil
	}
	admins := o.plan.External.Admins()
	if len(admins) > 0 {
		first.Admin = admins[0]
	}
	if reporter, ok := o.system.(driver.SelfReporter); ok {
		trial := o.trial // a copy, because the questions run beside later calls of learn
		named := *a
		named.Prepared = new(*a.Prepared)
		named.Prepared.Facts.Nodes = nil // an advertised node may be a named one under another address
		own = reporter.Sources(&trial, append([]*driver.Server{first}, o.otherNodes(&named)...), admins)
	}
	for _, admin := range admins {
		if !slices.ContainsFunc(own, func(s driver.Source) bool { return s.Admin() != nil && s.Admin().String() == admin.String() }) {
			page := prompage.New(admin, first.AdminTLS)
			page.NativeServer = optional.OrZero(o.facts).Native
			pages = append(pages, page)
		}
	}
	return own, pages
}
