package engine

import (
	"fmt"
	"slices"

	"felix/internal/experiment"
	"felix/internal/judge/gate"
	"felix/internal/judge/verdict"
	"felix/internal/plan/crowded"
	"felix/internal/session"
)

// ablatedPairs is enough, because the question is only whether most of a proved regression is gone.
const ablatedPairs = 3

// ablate measures a failed cost case again without each of its ingredients in turn. Pairs of an earlier invocation are reused.
func (x explainer) ablate(result gate.Result) error {
	v, ok := result.(gate.TwoArms)
	if !ok {
		return nil
	}
	name, caseIndex := x.failedCrowdedCase(v.Verdict)
	if caseIndex < 0 {
		return nil
	}
	x.Description.Ablated = name
	if err := x.Description.Write(x.Dir()); err != nil {
		return err
	}
	for _, ingredient := range crowded.IngredientsOf(&x.Arms.Head().Grid.Cells[caseIndex].Case) {
		if x.Interrupted() || x.fitting(ablatedPairs, x.Experiment.PairTime(caseIndex)) < ablatedPairs-1 { // one pair would say nothing
			break
		}
		if err := x.measureWithout(caseIndex, ingredient); err != nil {
			return err
		}
	}
	return nil
}

// failedCrowdedCase returns the reported name and the index of a cost case with ingredients in which head has failed, or -1.
// Of several it takes the one with the fewest.
func (x *Engine) failedCrowdedCase(v *verdict.Verdict) (name string, caseIndex int) {
	var failed []string
	for i := range v.Metrics {
		if v.Metrics[i].Outcome == verdict.Fail {
			failed = append(failed, v.Metrics[i].Case)
		}
	}
	for _, f := range v.Faults {
		if f.Head > 0 && v.Faults.BlameHead() {
			failed = append(failed, f.Case)
		}
	}
	ingredients := func(name string) int {
		if i := x.Arms.indexOfReportedCase(name); i >= 0 && x.Arms.Head().Grid.Cells[i].Cost {
			return len(crowded.IngredientsOf(&x.Arms.Head().Grid.Cells[i].Case))
		}
		return 0
	}
	if failed = slices.DeleteFunc(failed, func(name string) bool { return ingredients(name) == 0 }); len(failed) == 0 {
		return "", -1
	}
	name = slices.MinFunc(failed, func(a, b string) int { return ingredients(a) - ingredients(b) })
	return name, x.Arms.indexOfReportedCase(name)
}

func (x explainer) measureWithout(caseIndex int, ingredient *crowded.Ingredient) error {
	var arms []*session.Arm
	for _, a := range x.Arms {
		reduced, err := x.reducedArm(a, caseIndex, reduction{without: []*crowded.Ingredient{ingredient}})
		if err != nil {
			return err
		}
		arms = append(arms, &reduced.Arm)
	}
	return x.measureAside(x.Experiment.Aside(gate.AblationFile(ingredient), arms), experiment.Paired{Last: ablatedPairs - 1},
		fmt.Sprintf("measuring %s without %s, in %d pairs", x.plainNames()[caseIndex], ingredient.Name, ablatedPairs))
}
