package workload

import (
	"errors"
	"fmt"
	"regexp"
	"strconv"
	"strings"
)

// Tenant is one of several users that compete for a broker in a benchmark case. All tenants have the
// same number of publishers, streams, subscribers and connections, but each has its own rate.
type Tenant struct {
	Name string
	Rate float64 // messages/s, summed over the tenant's publishers
}

// Tenants are all tenants of a case, as in `--tenants a:20000,b:2000`. Empty means a single tenant
// with the rate of the case.
type Tenants []Tenant

// maxTenants limits the number of tenants, because each tenant opens its own connections.
const maxTenants = 64

var validTenantName = regexp.MustCompile(`^[A-Za-z0-9_-]{1,64}$`)

// Set parses a list of NAME:RATE and replaces all tenants. The names must be distinct.
func (t *Tenants) Set(s string) error {
	tenants, err := parseList(nil, s, parseTenant)
	if err != nil {
		return err
	}
	seen := map[string]bool{}
	for _, tenant := range tenants {
		if seen[tenant.Name] {
			return fmt.Errorf("tenant %s is named twice", tenant.Name)
		}
		seen[tenant.Name] = true
	}
	if len(tenants) > maxTenants {
		return fmt.Errorf("want at most %d tenants", maxTenants)
	}
	*t = tenants
	return nil
}

func parseTenant(s string) (Tenant, error) {
	name, rateText, ok := strings.Cut(s, ":")
	if !ok {
		return Tenant{}, errors.New("want NAME:RATE, in messages/s")
	}
	if !validTenantName.MatchString(name) {
		return Tenant{}, errors.New("want a name of letters, digits, - and _")
	}
	var rate perSecond
	if err := rate.Set(rateText); err != nil {
		return Tenant{}, err
	}
	return Tenant{Name: name, Rate: float64(rate)}, nil
}

// String returns the text that Set can parse.
func (t Tenants) String() string { return joinList(t) }

// String returns NAME:RATE. It avoids exponents, because the plus in 1e+06 would be parsed as a
// separator between tenants.
func (t Tenant) String() string { return t.Name + ":" + strconv.FormatFloat(t.Rate, 'f', -1, 64) }

// Type returns the format, for the flag's help.
func (t Tenants) Type() string { return "NAME:RATE,…" }

func (t Tenants) MarshalText() ([]byte, error) { return []byte(t.String()), nil }

func (t *Tenants) UnmarshalText(b []byte) error { return t.Set(string(b)) }

// totalRate returns the sum of the tenants' rates, in messages/s.
func (t Tenants) totalRate() float64 {
	sum := 0.0
	for _, tenant := range t {
		sum += tenant.Rate
	}
	return sum
}

// TenantCount returns the number of tenants, at least 1.
func (c Case) TenantCount() int { return max(1, len(c.Tenants)) }

// AllStreams returns the total number of streams. Streams are numbered consecutively: tenant 0 has
// the first c.Streams, and so on.
func (c Case) AllStreams() int { return c.Streams * c.TenantCount() }

// AllPublishers returns the total number of publishers. Publishers are numbered like streams.
func (c Case) AllPublishers() int { return c.Publishers * c.TenantCount() }

// TenantOfStream returns the index of the tenant that a stream belongs to.
func (c Case) TenantOfStream(stream int) int { return stream / c.Streams }
