package gate

// SameCode reports whether base and head are known to run identical code with identical settings,
// so that measuring can be skipped. It is always false for experiments that test the gate itself.
func (x *Experiment) SameCode() bool {
	testsGate := x.Kind != KindAB || x.Canary > 0
	if testsGate || len(x.Arms) != 2 || len(x.ArmFactors) > 0 {
		return false
	}
	base, head := &x.Arms[0], &x.Arms[1]
	if len(base.Set) > 0 || len(head.Set) > 0 {
		return false
	}
	baseCode, headCode := base.Build.CodeSHA256, head.Build.CodeSHA256
	return baseCode != nil && headCode != nil && *baseCode == *headCode
}
