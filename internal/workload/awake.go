package workload

import "runtime"

// Awake selects whether idle processors are kept from halting while a benchmark runs. Waking a halted processor takes 10 to
// 50 us, which is a large part of the latency of a single message.
type Awake int

// AwakeOff is the zero value, because older result records do not have this field.
const (
	AwakeOff Awake = iota
	AwakeOn
	AwakeAuto // on for latency benchmarks on Linux, otherwise off
)

var awakeTexts = []string{"off", "on", "auto"}

func (v Awake) String() string                { return enumText(v, awakeTexts) }
func (v *Awake) Set(s string) error           { return parseEnum(v, s, awakeTexts) }
func (v Awake) Type() string                  { return "auto|on|off" }
func (v Awake) MarshalText() ([]byte, error)  { return []byte(v.String()), nil }
func (v *Awake) UnmarshalText(b []byte) error { return v.Set(string(b)) }

// resolveAwake replaces AwakeAuto with AwakeOn or AwakeOff.
//
// Latencies must be comparable between commits, brokers and machines. If processors may halt, latency depends on background
// load, because any other busy process keeps them awake. Throughput benchmarks need no help: busy processors do not halt.
func (c *Case) resolveAwake() {
	if c.Awake != AwakeAuto {
		return
	}
	c.Awake = AwakeOff
	if c.LatencyKind() == KindLatency && runtime.GOOS == "linux" {
		c.Awake = AwakeOn
	}
}
