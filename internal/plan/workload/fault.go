package workload

import (
	"cmp"
	"errors"
	"fmt"
	"regexp"
	"strings"
	"time"
	"unicode"
	"unicode/utf8"

	"felix/internal/plan/levels"
	"felix/internal/small/enum"
	"felix/internal/small/secret"
)

// FaultRun breaks its server, and measures how long the messages stop.
var FaultRun = &RunKind{
	Name:       "fault",
	properties: PlannedOutage | LastingChange,
	has:        func(c *Case) bool { return c.Fault.Planned() },
	excludes:   []exclusion{{[]string{ProbeWord, "ramp", "backlog", "burst"}, "fault", "cannot be used with %s"}},
	refuses: map[Use]Refusal{
		UseTotal: {
			"--fault cannot be used with --total: the run ends when messages flow again",
			"leave --total out; --duration sets the shortest length",
		},
		// A trace does not follow a client to its next connection.
		UseTracing:    {"--trace-every cannot be used with --fault", "leave --trace-every out"},
		UseCanary:     {"it slows publishers, not the recovery", "leave --canary out"},
		UseSearch:     {"a search for the capacity cannot have a --fault", "find the capacity first, and then use --fault with --rate"},
		UseTurns:      {Text: "a fault follows the wall clock"},
		UseKeptServer: {Text: "a fault must not reach the next trial"},
		UseCeiling:    {Text: "a probe has no fault"},
	},
	check: checkFault,
	Length: func(c *Case, duration time.Duration) time.Duration {
		const recovery = 10 * time.Second // a guess
		return max(duration, c.Fault.At+c.Fault.Down+recovery+FaultSettleTime) + c.Shape().Cycle()
	},
	Overtime: MaxFaultTime + FaultPatience,
	Shorten:  "lower at and down in --fault",
}

// Fault is a failure of the server during the measurement. It is the value of a flag:
//
//	--fault at=10s,kill
//	--fault 'at=10s,run=systemctl restart kafka'
//
// The zero value, "none", is a run without one.
type Fault struct {
	At   time.Duration // since the end of the warm-up
	Run  string        // a shell command, which Set keeps sealed; "" kills the server and starts it again
	Down time.Duration // between the kill and the start
}

const (
	// FaultSettleTime is how long messages must flow after a fault before the measurement ends.
	FaultSettleTime = 3 * time.Second
	// FaultPatience is how long that may take, once the server is back or the command has ended.
	FaultPatience = 2 * time.Minute
	// MaxFaultTime limits Fault.Down and the time of Fault.Run.
	MaxFaultTime = 10 * time.Minute

	defaultFaultAt  = 10 * time.Second
	maxFaultAt      = 24 * time.Hour
	maxFaultCommand = 1000 // bytes
)

// Planned reports whether there is a fault.
func (f Fault) Planned() bool { return f != Fault{} }

// Kills reports whether the bench kills its own server.
func (f Fault) Kills() bool { return f.Planned() && f.Run == "" }

// String returns the text that Set can parse.
func (f Fault) String() string { return f.sealed().text() }

func (f Fault) sealed() Fault {
	f.Run = secret.Seal(f.Run)
	return f
}

func (f Fault) text() string {
	at := "at=" + levels.ShortDuration(f.At)
	switch {
	case !f.Planned():
		return "none"
	case f.Run != "":
		return at + ",run=" + f.Run
	case f.Down > 0:
		return at + ",kill,down=" + levels.ShortDuration(f.Down)
	}
	return at + ",kill"
}

// Word returns NAME=LEVEL as it stands in the key or the name of a case.
func Word(factor, level string) string {
	if factor == "fault" || factor == "setup" || strings.HasPrefix(factor, VariablePrefix) {
		return secret.Key(factor + "=" + strings.ReplaceAll(level, " ", secret.SpaceMark))
	}
	return factor + "=" + level
}

// Set parses "none", or a list of at=TIME and either kill, with an optional down=TIME, or run=COMMAND as its last item.
func (f *Fault) Set(s string) error {
	err := f.parse(s)
	*f = f.sealed()
	return err
}

// parse is Set without the slow digest.
func (f *Fault) parse(s string) error {
	if levels.IsWord(s, "none") {
		*f = Fault{}
		return nil
	}
	var parsed Fault
	if run := secret.FaultCommand.FindStringIndex(s); run != nil {
		s, parsed.Run = s[:run[0]], strings.TrimSpace(s[run[1]:])
		if err := checkFaultCommand(parsed.Run); err != nil {
			return err
		}
	}
	seen := map[string]bool{}
	for _, word := range levels.SplitList(s) {
		name, value, hasValue := levels.CutTrimmed(word, "=")
		name = enum.Fold(name)
		var err error
		switch {
		case seen[name]:
			err = errors.New("it is given twice")
		case name == "at":
			parsed.At, err = levels.ParseDuration(value, time.Nanosecond)
		case name == "down":
			parsed.Down, err = levels.ParseDuration(value, 0)
		case name != "kill" || hasValue:
			err = errors.New("want at=TIME, kill, down=TIME or run=COMMAND")
		}
		if err != nil {
			return fmt.Errorf("%q: %w", word, err)
		}
		seen[name] = true
	}
	switch {
	case seen["kill"] == (parsed.Run != ""):
		return errors.New("want either kill or run=COMMAND, as at=10s,kill")
	case seen["down"] && !seen["kill"]:
		return errors.New("down belongs to kill: let the command wait instead")
	case parsed.At > maxFaultAt || parsed.Down > MaxFaultTime:
		return fmt.Errorf("want at most %v for at, and %v for down", maxFaultAt, MaxFaultTime)
	}
	parsed.At = cmp.Or(parsed.At, defaultFaultAt)
	*f = parsed
	return nil
}

// misplacedTime finds a time after the command, which would silently become a part of it.
var misplacedTime = regexp.MustCompile(`(?i),\s*(at|down)\s*=\s*\d[\w.]*$`)

func checkFaultCommand(command string) error {
	if err := checkCommandOfKey(command); err != nil {
		return fmt.Errorf("run: %w", err)
	}
	if misplacedTime.MatchString(command) {
		return errors.New("run=COMMAND must come last, as at=10s,run=./restart")
	}
	return nil
}

// checkCommandOfKey rejects a shell command that cannot be one word of a key.
func checkCommandOfKey(command string) error {
	breaksWord := func(r rune) bool { return unicode.IsControl(r) || unicode.IsSpace(r) && r != ' ' }
	isOneLine := utf8.ValidString(command) && !strings.ContainsFunc(command, breaksWord)
	switch {
	case command == "" || len(command) > maxFaultCommand || !isOneLine:
		return fmt.Errorf("want a shell command of one line, with plain spaces and at most %d bytes; it may name a script", maxFaultCommand)
	case strings.Contains(command, secret.SpaceMark): // it may be copied from a key, but also be meant
		return fmt.Errorf("a key has %s for a space: write the space, or put the command into a script", secret.SpaceMark)
	}
	return nil
}

// Type returns the format, for the flag's help.
func (f Fault) Type() string { return "none|at=T,kill|at=T,run=CMD" }

func (f Fault) MarshalText() ([]byte, error)  { return []byte(f.String()), nil }
func (f *Fault) UnmarshalText(b []byte) error { return f.Set(string(b)) }

// checkFault rejects a fault in a case that cannot have it, or whose load would not show how long messages stop.
func checkFault(c *Case) error {
	f := c.Fault
	ownProcess := c.Topology == TopologyProcesses || c.Topology == TopologySplit
	switch {
	case c.MeasuresThroughput():
		return FactorErrorf("fault", "needs --rate, or a closed loop of single messages; this is --load %s --batch %d", c.Load, c.Batch)
	case f.Kills() && !ownProcess:
		return FactorErrorf("fault", "%s: with --topology %s the bench has no server to kill: use run=COMMAND", f, c.Topology)
	}
	return nil
}
