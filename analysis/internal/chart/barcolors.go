package chart

import (
	"image/color"
)

// barColor returns the colour of the named part of a stacked bar, so that a part looks the same in
// every chart.
func barColor(name string) color.NRGBA {
	if c, ok := barColors[name]; ok {
		return c
	}
	return purple // a part that is not listed
}

var barColors = map[string]color.NRGBA{
	// Stages of a message's path: blue and green in the client, grey in the network, orange in the
	// broker.
	"client queue":       barBlue,
	"client write":       sky,
	"hand-over":          barGreen,
	"network in":         {0xc3, 0xc9, 0xcf, 0xff},
	"network out":        {0x9a, 0xa2, 0xaa, 0xff},
	"network and broker": light,
	"broker ingress":     barVermillion,
	"broker queue":       orange,
	"broker write":       {0xf5, 0xd0, 0x8a, 0xff},

	// Outcomes of messages.
	deliveredPart:                  barBlue,
	droppedPart(atBrokerIngress):   purple,
	droppedPart(atSubscriberQueue): orange,
	droppedPart(atBrokerWriter):    barVermillion,
	droppedPart(atClientQueue):     barGreen,
	lostElsewherePart:              light,
}

// The places where a message can be dropped, as indexes into cells.DropPlaces.
const (
	atBrokerIngress = iota
	atSubscriberQueue
	atBrokerWriter
	atClientQueue
)

// These colours deliberately differ slightly from the line colours. On dark pages the theme table in
// inlinesvg.go brightens the line colours, which it matches by exact value. Bars carry white text, so
// they must stay dark.
var (
	barBlue       = color.NRGBA{0x00, 0x71, 0xb2, 0xff}
	barVermillion = color.NRGBA{0xd4, 0x5e, 0x00, 0xff}
	barGreen      = color.NRGBA{0x00, 0x9d, 0x73, 0xff}
)

// textOn returns a text colour that is legible on the given background. The colour is slightly off
// the palette's black or white, because dark pages swap those two.
func textOn(background color.NRGBA) color.NRGBA {
	// Perceived brightness runs from 0 to 255,000, with the channels weighted as in ITU-R BT.601.
	const maxDarkBrightness = 140_000
	brightness := 299*int(background.R) + 587*int(background.G) + 114*int(background.B)
	if brightness > maxDarkBrightness {
		return color.NRGBA{0x11, 0x11, 0x11, 0xff}
	}
	return color.NRGBA{0xfd, 0xfd, 0xfd, 0xff}
}
