package cells

import (
	"slices"
	"strconv"

	"felix/internal/workload"
)

// caseFactors returns the factors that describe the case (the workload), in the order of the case's
// key.
func caseFactors(cells []Cell) []factor {
	factors := slices.Concat(
		parameterFactors(),
		[]factor{sendWindowFactor()},
		runSizeFactors(),
		overrideFactors(cells),
	)
	for i := range factors {
		factors[i].describesCase = true
	}
	return factors
}

// shortHeads are the column headings of factors with long names.
var shortHeads = map[string]string{
	"publishers":           "pubs",
	"pub_conns":            "conns",
	"pub_streams_per_conn": "q/conn",
}

// parameterFactors returns a factor for each parameter of a workload, such as payload and fanout.
func parameterFactors() []factor {
	var factors []factor
	defaults := workload.NewCase()
	for i := range workload.Factors {
		param := &workload.Factors[i]
		if param.Name == "sub_conns" {
			factors = append(factors, subConnsFactor(param))
			continue
		}
		f := factor{
			name:    param.Name,
			head:    shortHeads[param.Name],
			levelOf: func(c *Cell) string { return orNoLevel(param.Level(&c.Case.Case)) },
		}
		if !param.Main { // main factors are printed even at their default
			f.usual = orNoLevel(param.Default(&defaults))
		}
		factors = append(factors, f)
	}
	return factors
}

// subConnsFactor returns the factor for the number of subscriber connections. The default is one
// connection per subscriber. Printed as a number, it would seem to vary with the fanout, so it is
// printed as "each".
func subConnsFactor(param *workload.Factor) factor {
	const onePerSubscriber = "each"
	levelOf := func(c *Cell) string {
		level := param.Level(&c.Case.Case)
		if level == param.Default(&c.Case.Case) {
			return onePerSubscriber
		}
		return level
	}
	return factor{name: param.Name, usual: onePerSubscriber, levelOf: levelOf}
}

func sendWindowFactor() factor {
	return factor{
		name:    "send_window",
		usual:   strconv.Itoa(workload.DefaultSendWindow),
		levelOf: func(c *Cell) string { return strconv.FormatInt(c.Case.SendWindow, 10) },
	}
}

// runSizeFactors returns a factor for each run size that a session can vary.
func runSizeFactors() []factor {
	var factors []factor
	for _, size := range workload.SizeFactors {
		factors = append(factors, factor{
			name:    size,
			usual:   noLevel,
			levelOf: func(c *Cell) string { return LevelInName(c.Key, size) },
		})
	}
	return factors
}

// overrideFactors returns a factor, named like "broker.KEY", for each setting that the case of any
// cell overrides.
func overrideFactors(cells []Cell) []factor {
	const notOverridden = "default"
	var factors []factor
	for _, section := range workload.Sections {
		overridesOf := func(c *Cell) map[string]string { return *section.SettingsOf(&c.Case.Case) }
		for _, setting := range unionOfKeys(cells, overridesOf) {
			factors = append(factors, factor{
				name:    section.Name + "." + setting,
				usual:   notOverridden,
				levelOf: func(c *Cell) string { return valueOr(overridesOf(c), setting, notOverridden) },
			})
		}
	}
	return factors
}
