package wire

// Series says that a publish stream or a subscription replaces others, of whose end the broker may not have heard. The
// broker ends those of the tenant that have the same name and a lower generation, if the token has the right to the streams that they have
// used. Otherwise it ignores the series, and answers Auth.Refusals with MessageForgotten. The zero value replaces nothing.
type Series struct {
	Name       string // random, and at most MaxSeriesName bytes long
	Generation uint64
}

// MaxSeriesName limits what a client can make the broker remember.
const MaxSeriesName = 64

func (s Series) appendFields(dst []byte) []byte {
	if s.Name == "" {
		return dst
	}
	return appendUintField(appendTextField(dst, fieldSeries, s.Name), fieldGeneration, s.Generation)
}

func parseSeries(d *decoder) Series {
	name := d.optText(fieldSeries)
	if name == "" {
		return Series{}
	}
	return Series{Name: name, Generation: d.uint64(fieldGeneration)}
}
