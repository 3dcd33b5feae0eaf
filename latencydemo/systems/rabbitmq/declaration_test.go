package rabbitmq

import (
	"testing"

	"github.com/google/go-cmp/cmp"
	amqp "github.com/rabbitmq/amqp091-go"
)

func refusalOf(argument, current string) string {
	return "PRECONDITION_FAILED - inequivalent arg '" + argument + "' for queue 'q' in vhost '/': received none but current is " + current
}

func TestGuessIsCorrected(t *testing.T) {
	for _, tt := range []struct {
		current string
		want    amqp.Table
	}{
		{"the value '500' of type 'signedint'", amqp.Table{"x": int64(500)}},
		{"the value '500' of type 'longstr'", amqp.Table{"x": "500"}},
		{"the value '' of type 'longstr'", amqp.Table{"x": ""}},
		{"the value 'true' of type 'bool'", amqp.Table{"x": true}},
		{"'quorum'", amqp.Table{"x": "quorum"}},
		{"none", amqp.Table{}},
		{"the value '5...", amqp.Table{"x": "before"}},
	} {
		g := guess{args: amqp.Table{"x": "before"}}
		g.correct(refusalOf("x", tt.current))
		if diff := cmp.Diff(tt.want, g.args); diff != "" {
			t.Errorf("%s (-want +got)\n%s", tt.current, diff)
		}
	}
}

// A reason that the server has cut off must not give a part of a number as the limit.
func TestCutReasonTellsNoValue(t *testing.T) {
	reason := refusalOf("x-max-length", "the value '12345' of type 'long'")
	for n := range len(reason) {
		if g := (guess{args: amqp.Table{}}); g.correct(reason[:n] + "...") {
			t.Errorf("%q gives %v", reason[:n], g.args)
		}
	}
}

func TestReadingOfAQuorumQueue(t *testing.T) {
	limit := func(n string) table { return table{deliveryLimit: n} }
	for name, tt := range map[string]struct {
		arguments, policy table
		want              []reading // in versions 3 and 4
	}{
		"unknown policy":      {nil, nil, []reading{counts, counts}},
		"no policy":           {nil, table{}, []reading{handsBack, counts}},
		"limit in the policy": {nil, limit("5"), []reading{counts, counts}},
		"switched off":        {limit("-1"), table{}, []reading{counts, handsBack}},
		"switched on again":   {limit("-1"), limit("5"), []reading{counts, counts}},
	} {
		d := &declaration{Type: amqp.QueueTypeQuorum, Arguments: tt.arguments, Policy: tt.policy}
		if diff := cmp.Diff(tt.want, []reading{readingOf(d, false), readingOf(d, true)}); diff != "" {
			t.Errorf("%s (-want +got)\n%s", name, diff)
		}
	}
}
