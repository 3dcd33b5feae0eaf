package claim

import (
	"fmt"
	"strings"
	"time"

	"felix/internal/optional"
	"felix/internal/runrecord"
	"felix/internal/workload"
)

// side returns a Side with the configuration needed to repeat the trial r on another machine.
// The caller adds the values.
func (c *comparison) side(name string, r *runrecord.Record) (Side, error) {
	if err := checkNoFileSettings("broker", r.Config.Broker); err != nil {
		return Side{}, err
	}
	if err := checkNoFileSettings("client", r.Config.Client); err != nil {
		return Side{}, err
	}
	if err := checkNoFileSettings("transport", r.Config.Transport); err != nil {
		return Side{}, err
	}
	sizes, found := c.sizesInGrid(name, r.Case.Key)
	if !found {
		sizes = sizesOfTrial(r)
	}
	s := Side{
		Name:  name,
		Case:  r.Case.Case,
		Sizes: sizes,
		Env:   r.Env,
		Build: r.Build,
	}
	if len(r.Config.Sockets) > 0 {
		s.GSO = r.Config.Sockets[0].GSO
		s.GRO = r.Config.Sockets[0].GRO
	}
	return s, nil
}

// checkNoFileSettings fails if a setting of the component was read from a YAML file.
func checkNoFileSettings(component string, settings map[string]runrecord.Setting) error {
	for key, s := range settings {
		if strings.HasPrefix(s.From, "yaml ") {
			return fmt.Errorf("%s comes from a file (%s), which other machines lack: use --%s-set %s=… instead",
				key, s.From, component, key)
		}
	}
	return nil
}

// sizesInGrid returns the size parameters, such as the duration, that the experiment requested for
// one case of an arm.
func (c *comparison) sizesInGrid(armName, caseKey string) (sizes workload.Sizes, found bool) {
	if c.experiment == nil {
		return workload.Sizes{}, false
	}
	for _, arm := range c.experiment.Arms {
		if arm.Name != armName || arm.Grid == nil {
			continue
		}
		for _, cell := range arm.Grid.Cells {
			if cell.Key() == caseKey {
				return cell.Sizes, true
			}
		}
	}
	return workload.Sizes{}, false
}

// sizesOfTrial derives the requested size parameters from what the trial did. Zero fields mean the
// default.
func sizesOfTrial(r *runrecord.Record) workload.Sizes {
	sizes := workload.Sizes{
		Warmup:          r.Case.Warmup,
		Total:           optional.OrZero(r.Case.Total),
		AllowUndersized: r.SizeGrade == string(workload.GradeUndersized),
	}
	if r.Case.DurationNs != nil {
		sizes.Duration = time.Duration(*r.Case.DurationNs)
	}
	if r.Case.MaxDeliveries != workload.DefaultMaxDeliveries {
		sizes.MaxDeliveries = r.Case.MaxDeliveries
	}
	for _, s := range r.Config.Transport {
		if s.From == "flag --send-window" {
			sizes.SendWindow = r.Case.SendWindow
		}
	}
	return sizes
}
