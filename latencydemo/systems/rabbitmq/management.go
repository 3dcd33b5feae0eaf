package rabbitmq

import (
	"context"
	"crypto/tls"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"strconv"
	"strings"

	amqp "github.com/rabbitmq/amqp091-go"

	"felix/internal/small/optional"
	"felix/latencydemo/driver"
	"felix/latencydemo/internal/adminhttp"
)

// management reads the HTTP API of RabbitMQ's management plugin. A nil one answers everything with errNoManagement.
type management struct {
	base    url.URL // with the credentials
	vhost   string
	timeout driver.Timeout
	trust   *tls.Config
}

var (
	errNoManagement = errors.New("only the management API tells, which --broker-admin names")
	errNoRight      = errors.New("the management API refuses the user, who needs the tag monitoring")
	errNotListed    = errors.New("the management API does not list it")
	errNoStatistics = errors.New("the management API has no statistics of it")
)

// isUntold reports whether asking the management API again would not help.
func isUntold(err error) bool {
	return errors.Is(err, errNoManagement) || errors.Is(err, errNoRight) || errors.Is(err, errNotListed)
}

// managementOf returns nil without --broker-admin. Unless its URL has credentials, it uses those of the clients.
func managementOf(s *driver.Server) *management {
	if s.Admin == nil {
		return nil
	}
	root := adminhttp.Root(s.Admin, "api", "api/overview", "api/nodes", "api/index.html")
	m := &management{base: *root, vhost: vhostOf(s), timeout: s.AtLeast(connectTimeout), trust: s.AdminTLS}
	switch exposesPassword := s.TLS != nil && m.base.Scheme != "https"; {
	case m.base.User != nil:
	case s.User == "" && s.Password == "":
		m.base.User = url.UserPassword(guestUser, guestUser)
	case !exposesPassword:
		m.base.User = url.UserPassword(s.User, s.Password)
	}
	return m
}

// fetch returns the given columns of the resource below /api that the parts name.
func fetch[T any](ctx context.Context, m *management, columns string, parts ...string) (page T, err error) {
	if m == nil {
		return page, errNoManagement
	}
	address := m.base.JoinPath("api")
	for _, part := range parts {
		address = address.JoinPath(url.PathEscape(part))
	}
	address.RawQuery = "columns=" + columns
	err = m.timeout.Within(ctx, func(ctx context.Context) error {
		got, err := adminhttp.JSON[T](ctx, address, adminhttp.New(m.trust))
		page = optional.OrZero(got)
		switch adminhttp.Status(err) {
		case http.StatusUnauthorized, http.StatusForbidden:
			return errNoRight
		case http.StatusNotFound:
			return errNotListed
		}
		return err
	})
	return page, err
}

// fetchAbout is fetch for a queue or an exchange of the virtual host.
func fetchAbout[T any](ctx context.Context, m *management, columns string, kind driver.ObjectKind, parts ...string) (page T, err error) {
	if m == nil {
		return page, errNoManagement
	}
	return fetch[T](ctx, m, columns, append([]string{string(kind) + "s", m.vhost}, parts...)...)
}

// verify fails unless m is nil or belongs to the server of c.
func (m *management) verify(ctx context.Context, c *conn) error {
	if m == nil {
		return nil
	}
	cluster, err := fetch[struct{ Name string }](ctx, m, "name", "cluster-name")
	hint := "give the management port of this server, such as http://127.0.0.1:15672"
	switch name, _ := c.Properties["cluster_name"].(string); {
	case errors.Is(err, errNoRight):
		hint = "give the user that tag, or name a user in the URL, as http://USER:PASSWORD@HOST:15672"
	case errors.Is(err, errNotListed):
		err = errors.New("it is not the management API")
	case err != nil:
		hint = adminhttp.Hint(&m.base, err, hint)
	case name != cluster.Name:
		err = errors.New("the page belongs to another server")
	default:
		return nil
	}
	return &driver.HintError{Err: fmt.Errorf("--broker-admin %s: %w", m.base.Host, err), Hint: hint}
}

// table holds arguments or a policy, as text, by names without "x-".
type table map[string]string

func (t *table) UnmarshalJSON(data []byte) error {
	var values map[string]json.RawMessage
	if string(data) != "[]" { // which is how some versions write an empty one
		if err := json.Unmarshal(data, &values); err != nil {
			return err
		}
	}
	*t = table{}
	for name, raw := range values {
		var text string
		if json.Unmarshal(raw, &text) != nil {
			text = string(raw)
		}
		(*t)[strings.TrimPrefix(name, "x-")] = text
	}
	return nil
}

type binding struct {
	Source      string            `json:"source"`
	Destination string            `json:"destination"`
	Kind        driver.ObjectKind `json:"destination_type"`
	Key         string            `json:"routing_key"`
}

const bindingColumns = "source,destination,destination_type,routing_key"

func (m *management) bindingsFrom(ctx context.Context, exchange string) ([]binding, error) {
	return fetchAbout[[]binding](ctx, m, bindingColumns, kindExchange, exchange, "bindings", "source")
}

func (m *management) bindingsTo(ctx context.Context, queue string) ([]binding, error) {
	return fetchAbout[[]binding](ctx, m, bindingColumns, kindQueue, queue, "bindings")
}

// figure is a number of the statistics. It is unknown if they lack it, or if the server writes that it does not monitor it.
type figure struct{ driver.Told[int64] }

func (f *figure) UnmarshalJSON(data []byte) error {
	if n, err := strconv.ParseInt(string(data), 10, 64); err == nil {
		f.Told = driver.Known(n)
	}
	return nil
}

// weight is what waits in a queue at one moment.
type weight struct{ messages, bytes int64 }

// weigh tells the weight of some seconds ago.
func (m *management) weigh(ctx context.Context, queue string) (driver.Told[weight], error) {
	q, err := fetchAbout[struct {
		Messages figure `json:"messages_ready"`
		Bytes    figure `json:"message_bytes_ready"`
	}](ctx, m, "name,messages_ready,message_bytes_ready", kindQueue, queue)
	if isUntold(err) {
		return driver.Unknown[weight](err.Error()), nil
	}
	messages, counted := q.Messages.Get()
	bytes, weighed := q.Bytes.Get()
	if !counted || !weighed {
		return driver.Unknown[weight](errNoStatistics.Error()), err
	}
	return driver.Known(weight{messages, bytes}), err
}

// count tells what a passive declaration would have, some seconds ago.
func (m *management) count(ctx context.Context, queue string) (driver.Told[amqp.Queue], error) {
	q, err := fetchAbout[struct {
		Ready     figure `json:"messages_ready"`
		Consumers int    `json:"consumers"`
	}](ctx, m, "name,messages_ready,consumers", kindQueue, queue)
	if isUntold(err) {
		return driver.Unknown[amqp.Queue](err.Error()), nil
	}
	ready, told := q.Ready.Get()
	if !told {
		return driver.Unknown[amqp.Queue](errNoStatistics.Error()), err
	}
	return driver.Known(amqp.Queue{Name: queue, Messages: int(ready), Consumers: q.Consumers}), err
}
