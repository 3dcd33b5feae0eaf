package rabbitmq

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"

	amqp "github.com/rabbitmq/amqp091-go"

	"felix/latencydemo/driver"
)

// declaration is what is known of how a queue or an exchange of the user's is set up.
type declaration struct {
	Type       string `json:"type"` // "" if unknown
	AutoDelete bool   `json:"auto_delete"`
	Arguments  table  `json:"arguments"`
	Policy     table  `json:"effective_policy_definition"` // of a queue; nil if unknown

	untold error // why AutoDelete or some Arguments are unknown
}

// limit returns the lower of an argument and the policy of that name. It is negative if they only switch the limit off.
func (d *declaration) limit(name string) (n int64, given bool) {
	for _, values := range []table{d.Arguments, d.Policy} {
		if v, err := strconv.ParseInt(values[name], 10, 64); err == nil && (!given || n < 0 || 0 <= v && v < n) {
			n, given = v, true
		}
	}
	return n, given
}

// value returns an argument, or else the policy of that name.
func (d *declaration) value(name string) (text string, given bool) {
	if text, given = d.Arguments[name]; !given {
		text, given = d.Policy[name]
	}
	return text, given
}

// describe asks the management API about an object that exists, or else the server itself.
func (c *conn) describe(ctx context.Context, m *management, kind driver.ObjectKind, name string) (declaration, error) {
	const columns = "type,auto_delete,arguments,effective_policy_definition"
	switch d, err := fetchAbout[declaration](ctx, m, columns, kind, name); {
	case !isUntold(err):
		return d, err
	case errors.Is(err, errNotListed): // it may be gone, and a declaration would bring it back
		return declaration{untold: err}, nil
	case !c.toRabbitMQ():
		return declaration{untold: errors.New("AMQP does not tell")}, nil
	case kind == kindExchange && strings.HasPrefix(name, reservedPrefix):
		return declaration{}, nil
	}
	return c.redeclare(ctx, kind, name)
}

// redeclare learns a declaration although AMQP has no call for that. RabbitMQ refuses a declaration that differs from the first,
// and names one difference. One that does not differ changes nothing.
func (c *conn) redeclare(ctx context.Context, kind driver.ObjectKind, name string) (declaration, error) {
	const mostDifferences, exclusive, noWait = 32, false, false
	g := guess{flags: map[string]bool{"durable": true}, exchangeType: amqp.ExchangeTopic, args: amqp.Table{}}
	if kind == kindQueue { // or the virtual host's default would stand in for it
		g.args[amqp.QueueTypeArg] = amqp.QueueTypeClassic
	}
	for range mostDifferences {
		err := c.onChannel(ctx, func(ch *amqp.Channel) (err error) {
			durable, autoDelete := g.flags["durable"], g.flags["auto_delete"]
			if kind == kindExchange {
				if err := ch.ExchangeDeclarePassive(name, g.exchangeType, durable, autoDelete, false, noWait, nil); err != nil {
					return err
				}
				return ch.ExchangeDeclare(name, g.exchangeType, durable, autoDelete, g.flags["internal"], noWait, g.args)
			}
			if _, err = ch.QueueDeclarePassive(name, durable, autoDelete, exclusive, noWait, nil); err == nil {
				_, err = ch.QueueDeclare(name, durable, autoDelete, exclusive, noWait, g.args)
			}
			return err
		})
		refusal, refused := errors.AsType[*amqp.Error](err)
		if !refused || c.IsClosed() {
			return g.declaration(kind, nil), err
		}
		if refusal.Code == amqp.AccessRefused {
			return g.declaration(kind, errors.New("the user may not configure it, and --broker-admin does not tell")), nil
		}
		if !g.correct(refusal.Reason) {
			break
		}
	}
	return g.declaration(kind, errNoManagement), nil
}

// guess is a declaration that the server corrects.
type guess struct {
	flags        map[string]bool
	exchangeType string
	args         amqp.Table
}

var (
	differing    = regexp.MustCompile(`^PRECONDITION_FAILED - inequivalent arg '([^']+)'`)
	currentValue = regexp.MustCompile(`^.* but current is (?:(none)|the value '(.*)' of type '(\w+)'|'(.*)')$`)
)

// correct reports whether the reason for a refusal has told something. The server cuts it off after 255 bytes.
func (g *guess) correct(reason string) bool {
	difference := differing.FindStringSubmatch(reason)
	if difference == nil {
		return false
	}
	name, current := difference[1], currentValue.FindStringSubmatch(reason)
	if name == "durable" || name == "auto_delete" || name == "internal" {
		g.flags[name] = !g.flags[name]
		return true
	}
	if current == nil {
		return false
	}
	absent, value, valueType := current[1] != "", current[2]+current[4], current[3]
	switch number, err := strconv.ParseInt(value, 10, 64); {
	case name == "type":
		g.exchangeType = strings.Trim(value, "'") // an atom with a hyphen has quotes of its own
	case absent:
		delete(g.args, name)
	case valueType == "bool":
		g.args[name] = value == "true"
	case valueType != "longstr" && err == nil:
		g.args[name] = number
	default:
		g.args[name] = value
	}
	return true
}

func (g *guess) declaration(kind driver.ObjectKind, untold error) declaration {
	d := declaration{AutoDelete: g.flags["auto_delete"], Arguments: tableOf(g.args), untold: untold}
	switch {
	case untold != nil:
	case kind == kindExchange:
		d.Type = g.exchangeType
	default:
		d.Type = cmp.Or(d.Arguments["queue-type"], amqp.QueueTypeClassic)
	}
	return d
}

func tableOf(args amqp.Table) table {
	t := table{}
	for name, value := range args {
		t[strings.TrimPrefix(name, "x-")] = fmt.Sprint(value)
	}
	return t
}

// typeOfQueue returns "" if the server does not tell. It needs only the right to read: every type of queue refuses a consumer
// with a stream offset but no prefetch, each in its own words.
func (c *conn) typeOfQueue(ctx context.Context, name string) string {
	if !c.isAtLeast(3, 10, 8) { // an older one may accept the consumer
		return ""
	}
	err := c.onChannel(ctx, func(ch *amqp.Channel) error {
		if err := ch.Qos(noPrefetch, 0, false); err != nil {
			return err
		}
		_, err := ch.Consume(name, "", false, false, false, false, amqp.Table{"x-stream-offset": "next"})
		return err
	})
	switch refusal, refused := errors.AsType[*amqp.Error](err); {
	case !refused:
	case strings.HasSuffix(refusal.Reason, "rabbit_classic_queue"):
		return amqp.QueueTypeClassic
	case strings.HasSuffix(refusal.Reason, "rabbit_quorum_queue"):
		return amqp.QueueTypeQuorum
	case strings.Contains(refusal.Reason, "prefetch count is not set"):
		return amqp.QueueTypeStream
	}
	return ""
}

// isAtLeast reports whether the server is RabbitMQ of the given version or a later one.
func (c *conn) isAtLeast(version ...int) bool {
	text, _ := c.Properties["version"].(string)
	told := make([]int, 3)
	_, _ = fmt.Sscanf(text, "%d.%d.%d", &told[0], &told[1], &told[2]) // what is missing counts as 0
	return c.toRabbitMQ() && slices.Compare(told, version) >= 0
}
