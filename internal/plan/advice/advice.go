// Package advice says what to do about a case. What flags can express is a Change, which a program can check and follow. All else,
// such as a setting of the server, is a sentence.
package advice

import (
	"fmt"
	"slices"
)

// Edit sets or removes one flag of a case.
type Edit struct {
	Factor string `json:"factor"`          // named as in a grid, such as total or system.max_unacked
	Level  string `json:"level,omitempty"` // its new level; missing if the flag is to be left out
}

// Change is edits that are made together.
type Change []Edit

// Touches reports whether c sets or removes one of the factors.
func (c Change) Touches(factors ...string) bool {
	return slices.ContainsFunc(c, func(e Edit) bool { return slices.Contains(factors, e.Factor) })
}

// Way is one thing to do.
type Way struct {
	Change Change `json:"change,omitempty"` // the flags to set or to leave out; missing if no flag expresses it
	Text   string `json:"text,omitempty"`   // what the change is good for, or else what to do
}

// Advice is ways of which any one will do, the best first.
type Advice []Way

// Set returns the way that gives a factor a level, which is printed as by fmt.Sprint. A switch has the level true.
func Set(factor string, level any) Way { return Way{}.Set(factor, level) }

// Without returns the way that leaves factors out.
func Without(factors ...string) Way { return Way{}.Without(factors...) }

// Say returns a way that no flag of the case expresses.
func Say(text string) Way { return Way{Text: text} }

// Set returns w with one more level.
func (w Way) Set(factor string, level any) Way {
	w.Change = append(slices.Clip(w.Change), Edit{Factor: factor, Level: fmt.Sprint(level)})
	return w
}

// Without returns w with more factors to leave out. Those that the case does not give are not printed.
func (w Way) Without(factors ...string) Way {
	for _, factor := range factors {
		w = w.Set(factor, "")
	}
	return w
}

// Noting returns w with words that follow its flags after a comma, such as "which measures the latency".
func (w Way) Noting(text string) Way {
	w.Text = text
	return w
}

// Case is a case as a command has been given it.
type Case interface {
	Gives(factor string) bool // a flag sets the factor
	Accepts(Change) bool      // the changed case is another one, and can be planned
}

// For returns the ways that are open to c, without the removal of flags that c does not have.
func (a Advice) For(c Case) Advice {
	var open Advice
	for _, w := range a {
		isSentence := len(w.Change) == 0
		w.Change = slices.DeleteFunc(slices.Clone(w.Change), func(e Edit) bool { return e.Level == "" && !c.Gives(e.Factor) })
		if isSentence && w.Text != "" || len(w.Change) > 0 && c.Accepts(w.Change) {
			open = append(open, w)
		}
	}
	return open
}

// Change returns the first change of a, or nil if no flag helps.
func (a Advice) Change() Change {
	for _, w := range a {
		if len(w.Change) > 0 {
			return w.Change
		}
	}
	return nil
}
