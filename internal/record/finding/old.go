package finding

import (
	"regexp"
	"sync"
)

// This file reads what the releases up to 5c6593f wrote, whose findings are sentences without a code. No other code matches
// the text of a finding. The patterns hold the wording of those releases, so a new finding needs none.

type oldSign struct {
	code    Code
	pattern func() *regexp.Regexp // compiled at its first use, because most processes read no old record
}

func sign(code Code, pattern string) oldSign {
	return oldSign{code, sync.OnceValue(func() *regexp.Regexp { return regexp.MustCompile(pattern) })}
}

// named is the sign of a finding that began with what is now its code.
func named(code Code) oldSign { return sign(code, "^"+code.name+":") }

// In each list, the first pattern that matches decides.
var (
	oldReasons = []oldSign{
		sign(CodeNoStart, `did not start|before clients could connect|no client could connect to the server`),
		sign(CodeNoStart, `(?s)^no result: attempt [^\n]*exit code 2: .*\n[^\n]*hint: `), // latencydemo has refused the server
		sign(CodeCrash, `^the [^:]* ended: |server was lost|broker died`),
		sign(CodeCrashAtEnd, `failed while stopping`),
		sign(CodeStalled, `(^|: )stalled:`),
		named(CodeNotRecovered),
		sign(CodeHang, `it hangs|killed at the timeout|did not end within`),
		sign(CodeNoResult, `^(no result|after its record):`),
		sign(CodeCorrupt, `corrupt messages`),
		sign(CodeForeign, `messages of another run or stream`),
		sign(CodeDoubled, `duplicate messages`),
		sign(CodeLateOrDoubled, `late or duplicate`),
		sign(CodeReordered, `messages reordered`),
		named(CodeRefused),
		sign(CodePublishFailed, `^publishing failed:`),
		named(CodeUnconfirmed),
		sign(CodeSubscriberEnded, `^[^:]* ended: `),
		sign(CodeDrainTooSlow, `^stopped waiting for`),
		sign(CodeLost, `messages lost`),
		sign(CodeUnaccounted, `messages unaccounted`),
		sign(CodeNotDelivered, `^not-delivered:|messages missing|an unknown number of messages`),
		named(CodeNotVerified),
		sign(CodeNothingArrived, `^nothing was (delivered|acked|written)`),
		named(CodeRateNotAchieved), named(CodeRateNotSustained), named(CodeBufferAbsorbed),
		named(CodeBacklogTooSmall), named(CodeBacklogNotStored), named(CodeBacklogNotDrained),
		sign(CodeRampLate, `^no capacity: the system was late`),
		sign(CodeInterrupted, `^interrupted$`),
		named(CodeSuspended), named(CodeGeneratorBound), named(CodeNotChecked), named(CodeUndersized),
		sign(CodeUnfairSlices, `^unfair slices:`),
		sign(CodeBusyMachine, `^busy machine:`),
		sign(CodeRampTooShort, `^no capacity: the system followed`),
		sign(CodeFaultCommand, `^fault: the command`),
	}
	oldWarnings = []oldSign{
		named(CodeRateNotAchieved), named(CodeRateNotSustained), named(CodeGeneratorBound), named(CodeClientTimeout),
		sign(CodeServerOutput, `^`+OldLastLines),
		sign(CodeLeftRunning, `^the server was left running: `),
		sign(CodeSlowLink, `^the link could not keep up`),
		sign(CodeServerUnprofiled, `^the server's functions are unknown: `),
		sign(CodeSocketBuffer, `^udp (send|receive) buffer`),
		sign(CodeSocketSetting, `^udp socket`),
		sign(CodeMayHalt, `^idle processors may halt`),
		sign(CodeNoiseUnknown, `^it is unknown how much other programs`),
		sign(CodeBuildUnknown, `^identity unknown`),
		sign(CodeThrottled, `^the machine was throttled`),
		sign(CodeNoise, `^the machine was`),
	}
)

// OldLastLines begins the warning that held the last output of a server.
const OldLastLines = "the last lines that the server printed: "

// CodeOfOldReason returns the code of a reason that was stored without one.
func CodeOfOldReason(text string) Code { return oldCode(oldReasons, text, CodeUnexplained) }

// CodeOfOldWarning returns the code of a warning that was stored without one.
func CodeOfOldWarning(text string) Code { return oldCode(oldWarnings, text, CodeOldWarning) }

func oldCode(signs []oldSign, text string, otherwise Code) Code {
	for _, s := range signs {
		if s.pattern().MatchString(text) {
			return s.code
		}
	}
	return otherwise
}
