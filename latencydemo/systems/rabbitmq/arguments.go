package rabbitmq

import (
	"errors"
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"

	amqp "github.com/rabbitmq/amqp091-go"

	"felix/internal/plan/workload"
	"felix/latencydemo/driver"
)

// This file decides with which arguments queues are declared, and what follows from them. AMQP 0-9-1 defines none, and a server
// may refuse those of another.

const noArguments = "none"

// arguments are those of the setting queue_arguments.
type arguments amqp.Table

// parseArguments reads NAME=VALUE, several of them with commas or plus signs between them.
func parseArguments(text string) (arguments, error) {
	const longestName = 255
	args := arguments{}
	if text == noArguments {
		return args, nil
	}
	for item := range strings.FieldsFuncSeq(text, func(r rune) bool { return r == ',' || r == '+' }) {
		name, value, _ := strings.Cut(item, "=")
		switch {
		case name == "" || value == "" || len(name) > longestName || strings.ContainsAny(item, " \t\n"):
			return nil, fmt.Errorf("%.40q: want NAME=VALUE without spaces, as x-max-length=1000", item)
		case name == amqp.QueueTypeArg:
			return nil, fmt.Errorf("give %s as a setting of its own: %s=%s", name, queueType, value)
		case name == amqp.QueueTTLArg:
			return nil, fmt.Errorf("leave %s out: the bench sets it, so that a killed run leaves no queue behind", name)
		case args[name] != nil:
			return nil, fmt.Errorf("%s is given twice", name)
		}
		if n, err := strconv.ParseInt(value, 10, 64); err == nil {
			args[name] = n
		} else if value == "true" || value == "false" {
			args[name] = value == "true"
		} else {
			args[name] = value
		}
	}
	return args, nil
}

// limit returns a numeric argument, or math.MaxInt64 if it is not given.
func (a arguments) limit(name string) int64 {
	if n, given := a[name].(int64); given {
		return n
	}
	return math.MaxInt64
}

func (a arguments) limitLength() bool {
	return a[amqp.QueueMaxLenArg] != nil || a[amqp.QueueMaxLenBytesArg] != nil
}

func (a arguments) limitAge() bool { return a[amqp.QueueMessageTTLArg] != nil }

// dropsSilently reports whether RabbitMQ may remove messages from the queues, and tell no publisher. A full queue drops its
// oldest message unless it rejects new ones, which only a confirm shows. A quorum queue does not know reject-publish-dlx.
func (o *options) dropsSilently() bool {
	overflow := o.arguments[amqp.QueueOverflowArg]
	rejects := overflow == amqp.QueueOverflowRejectPublish || overflow == amqp.QueueOverflowRejectPublishDLX && !o.quorum
	return o.arguments.limitAge() || o.arguments.limitLength() && (!rejects || !o.confirms)
}

// mayHaveDropped reports whether the limits of a queue can have removed messages. The final read has found so many messages
// and bytes in it, which shows that it was never full only if nobody has consumed from it.
func (o *options) mayHaveDropped(c *driver.Case, messages, bytes int64) bool {
	a := o.arguments
	full := messages >= a.limit(amqp.QueueMaxLenArg) || bytes+int64(c.LargestMessage()) > a.limit(amqp.QueueMaxLenBytesArg)
	return o.dropsSilently() && (full || a.limitAge() || !workload.Has(c, workload.NoDeliveries))
}

// MaxBacklog implements driver.BacklogLimiter. It stays a tenth below the limits of a queue.
func (rabbitMQ) MaxBacklog(t *driver.Trial) int64 {
	o, _ := parseOptions(t) // Promise has checked the settings
	if !o.arguments.limitLength() {
		return 0
	}
	messages := min(o.arguments.limit(amqp.QueueMaxLenArg), math.MaxInt32)
	bytes := min(messages*int64(slices.Min(t.Case.PayloadSizes())), o.arguments.limit(amqp.QueueMaxLenBytesArg))
	return max(1, bytes-bytes/10)
}

// server returns the name and the version in the server's greeting, or "".
func (c *conn) server() string {
	product, _ := c.Properties["product"].(string)
	if product == "" {
		return ""
	}
	version, _ := c.Properties["version"].(string)
	return strings.TrimSpace(product + " " + version)
}

func (c *conn) toRabbitMQ() bool { return isRabbitMQ(c.server()) }

func isRabbitMQ(server string) bool { return strings.Contains(server, "RabbitMQ") }

// extensions returns args if the server is RabbitMQ, and otherwise an empty table.
func (c *conn) extensions(args amqp.Table) amqp.Table {
	if !c.toRabbitMQ() {
		return amqp.Table{}
	}
	return args
}

// declareError adds advice to the refusal of a queue, unless a permission is missing.
func (o *options) declareError(queue string, err error) error {
	refusal, isAMQP := errors.AsType[*amqp.Error](err)
	err = fmt.Errorf("declare queue %s: %w", queue, err)
	switch {
	case !isAMQP || !refusal.Server || refusal.Code == amqp.AccessRefused:
		return err
	case len(o.arguments) > 0:
		return &driver.HintError{Err: err, Hint: "correct --system-set " + queueArguments + ": the server must know them for this type of queue"}
	}
	return &driver.HintError{Err: err, Hint: "the server must allow further durable queues, of the type of --system-set " + queueType}
}
