package options

import (
	"fmt"
	"io"
	"time"

	"felix/internal/record/finding"
	"felix/internal/small/phrase"
	"felix/latencydemo/internal/trial/runplan"
)

// Foresee tells what follows from the size of the run, before anything starts. It refuses a run that the subscribers or this
// machine cannot take, states the volume of a large one, and adds a warning to p if its login expires.
func (o *Options) Foresee(stderr io.Writer, p *runplan.Plan) (err error) {
	if o.Remove != "" || o.HoldServer || o.SearchesCapacity() { // p is not the load
		return nil
	}
	length, _ := estimate(o, p)
	expiring := p.Login.ExpiryWarnings(time.Now(), time.Now().Add(length))
	p.Warnings = append(p.Warnings, finding.CodeLoginExpires.Warnings(expiring...)...)
	if o.HasParent() && !o.DryRun { // the parent has been told, unless it tries rates that may be too high
		return nil
	}
	if err := p.CheckWork(); err != nil {
		return err
	}
	var notices []string
	if !p.UsersServer { // or else the trial decides, once the server has told its limits
		notices, err = p.AdmitVolume()
	}
	if o.DryRun && err != nil { // the plan may be meant for another machine
		p.Warnings = append(p.Warnings, finding.CodeNoRoom.Warning("would be refused: %v", err))
		return nil
	}
	if !o.DryRun { // which prints the warnings of p
		notices = append(notices, phrase.Each(expiring, func(text string) string { return "warning: " + text })...)
	}
	for _, text := range notices {
		fmt.Fprintf(stderr, "latencydemo: %s\n", text)
	}
	return err
}
