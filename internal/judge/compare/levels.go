package compare

// Level says how sure an interval has to be. The zero value is for a figure that stands alone, and gives a 95 % interval.
type Level struct {
	Risk   float64 // of finding a change where there is none
	Within float64 // the risk of ruling out a change that is there, if the data may choose the moment to stop; otherwise 0
}

// Alpha bounds the chance that a command finds a difference between equal sides. A gate's file can set another one.
const Alpha = 0.05

// A gate gives every way to a false alarm a share of its alpha. A pass needs all tests at once, so each of those has all of it.
const (
	MetricsOfAlpha   = 0.80 // metrics and limits
	WatchedOfAlpha   = 0.04 // is taken from MetricsOfAlpha, in a gate that watches
	LongOfAlpha      = 0.20 // likewise, in a gate with a long case
	SlowModesOfAlpha = 0.10
	FaultsOfAlpha    = 0.08
	SharesOfAlpha    = 0.02
)

// The risks of a comparison of sessions or levels. Their sum stays below Alpha, because Student's intervals are exact only for normal
// values.
const (
	RiskOfFigures = 0.04
	riskOfWatched = 0.005
	RiskOfPlaces  = 0.004 // the stages and the connections of all cases

	// The main figures of a grid take their risk out of RiskOfFigures, so that each has one interval wherever it is shown.
	RiskOfEffects = 0.032
	RiskOfCases   = 0.002 // the single cases of an effect that pools several
)

// oneOfPool is the role of a figure beside the pool that it is a part of.
const oneOfPool = Unjudged + 1

// weights divide a risk among the roles that a table has. The intervals of a role get equal parts.
var weights = map[Role]float64{Main: 8, Other: 1, Counted: 2, oneOfPool: 1}

// RiskOfShares is that from which a higher share of anomalies forbids a pass, and counts against a session. Three trials on each side
// can reach it.
const RiskOfShares = 0.02

// The risks of an explanation, one for each of its questions.
const (
	RiskOfResults   = 0.005 // does any result differ?
	RiskOfLonePlace = 0.005 // does any place differ, although no result does?
	RiskOfDetails   = Alpha // what else differs, once a result or a place does?
)

// The risks of an investigation.
const (
	// RiskOfLever is that of any false lever. The groups share it, and the halves of a group share its part.
	//
	// Source: Meinshausen, Hierarchical testing of variable importance, Biometrika 95 (2008).
	RiskOfLever = Alpha
	// RiskOfRulingOut holds for each comparison. It is halved, because a suspect can be ruled out in its group or alone.
	RiskOfRulingOut = Alpha / 2
)

// These are small, because they are tested after every pair.
const (
	RiskOfUnfairSlices  = 0.005
	RiskOfOneSidedDrops = 0.002
)
