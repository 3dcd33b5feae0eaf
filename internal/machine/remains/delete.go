package remains

import (
	"fmt"
	"slices"
)

// Sighting is what a server tells of an object that is about to be deleted.
type Sighting struct {
	Gone     bool   // nothing has its name
	Identity string // of what has its name now
	// UsedBy names a sign that somebody else has begun to use it, as "the group billing" or "messages of others". It completes
	// "it has".
	UsedBy string
	// Unasked is why the server could not be asked for such signs, as "the user may not list the groups".
	Unasked string
	// Release may be set for an object with a Limit. If the object stays, it lifts that limit, and returns what the user should know.
	Release func() string
}

// Spared is an object that Delete has left on the server.
type Spared struct {
	Object
	Why string
}

func (s Spared) String() string {
	return fmt.Sprintf("%s %v stays on the server: %s", s.Kind, s.Object, s.Why)
}

// Identify gives a listed object the identity that the server has told at its creation.
func (l *List) Identify(o Object, identity string) {
	if known := o; identity != o.Identity {
		known.Identity = identity
		l.Add(known)
		l.Drop(o)
	}
}

// Exempt says that the run has started the server itself, so that nobody else can need what it creates there.
func (l *List) Exempt() { l.exempt = true }

// Delete calls remove if look shows that o is the run's own, and that nobody else has begun to use it. Otherwise it notes o as
// Spared. In both cases o leaves the list, unless there is an error.
func (l *List) Delete(o Object, look func() (Sighting, error), remove func() error) (err error) {
	var seen Sighting
	if !l.exempt && !o.End {
		if seen, err = look(); err != nil {
			return err
		}
	}
	switch why := reasonToSpare(o, seen); {
	case seen.Gone:
	case why == "" || l.exempt:
		if err := remove(); err != nil {
			return err
		}
	default:
		if seen.Release != nil && seen.Identity == o.Identity {
			why += "; " + seen.Release()
		}
		l.mu.Lock()
		l.spared = append(l.spared, Spared{o, why})
		l.mu.Unlock()
	}
	l.Drop(o)
	return nil
}

// reasonToSpare returns "" if o may be deleted. A name that the run has made up is an identity in itself, and no other program is
// set up to use it. So only a name of the user's needs proof.
func reasonToSpare(o Object, seen Sighting) string {
	switch {
	case o.End:
		return "it is an end of the path"
	case o.Named && o.Identity == "":
		return "nothing shows that the run has created it"
	case o.Named && seen.Identity != o.Identity && (seen.Identity != "" || seen.Unasked == ""):
		return "it is not the one that the run has created"
	case seen.UsedBy != "":
		return "it has " + seen.UsedBy
	case o.Named && seen.Unasked != "":
		return "others may use it, and " + seen.Unasked
	}
	return ""
}

// Spared returns what Delete has left on the server.
func (l *List) Spared() []Spared {
	l.mu.Lock()
	defer l.mu.Unlock()
	return slices.Clone(l.spared)
}

// SparedTexts names each of Spared, with the reason.
func (l *List) SparedTexts() (texts []string) {
	for _, s := range l.Spared() {
		texts = append(texts, s.String())
	}
	return texts
}
