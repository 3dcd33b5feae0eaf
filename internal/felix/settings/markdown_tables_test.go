package settings

import (
	"math"
	"strconv"
	"strings"

	"felix/internal/show/markup"
	"felix/internal/small/quantity"
)

// MarkdownTables generates the tables of docs/reference/configuration.md, by their headings: one of the settings
// in each section. TestMarkdownIsTheTable checks that they are up to date, and regenerates them when run with -rewrite.
func MarkdownTables() map[string]string {
	lines := markup.Table{Escape: markup.EscapePipes, Tight: true}
	byHeading := map[string]string{}
	for _, t := range tables() {
		text := lines.Head("key", "variable", "default", "takes", "meaning")
		for _, k := range t.keys {
			text += lines.Row(inlineCode(k.Name), inlineCode(k.Env), codeOrDash(k.Default), k.validValues(), k.Help)
		}
		byHeading[t.typ.Name()] = text
	}
	return byHeading
}

// validValues describes the values that the setting accepts, for example "ms, 1 to 3600000".
func (k *Key) validValues() string {
	switch {
	case len(k.Choices) > 0:
		return inlineCode(strings.Join(k.Choices, "`, `"))
	case k.isBool():
		return "`true`, `false`"
	case k.form != "":
		return formText[k.form]
	case k.min == math.MinInt64 && k.max == math.MaxInt64: // no bounds
		return k.Unit
	case k.Unit == "":
		return k.bounds()
	}
	return k.Unit + ", " + k.bounds()
}

// formText describes each value of Key.form to the user.
var formText = map[string]string{
	formAddress:  "host:port",
	formLoopback: "host:port of loopback",
	formScopes:   "list of tenant/namespace/name",
	formTenants:  "tenant: file, or tenant:file in a variable",
}

// bounds describes the range of an integer setting, for example "4KiB to 1GiB" or "at least 1".
func (k *Key) bounds() string {
	format := func(n int64) string {
		if k.isSize() {
			return quantity.FormatSize(n)
		}
		return strconv.FormatInt(n, 10)
	}
	prefix := ""
	if k.zeroAllowed {
		prefix = "0, or "
	}
	if k.max == math.MaxInt64 {
		return prefix + "at least " + format(k.min)
	}
	return prefix + format(k.min) + " to " + format(k.max)
}

// codeOrDash formats s as inline code, or returns a dash if s is empty.
func codeOrDash(s string) string {
	if s == "" {
		return "–"
	}
	return inlineCode(s)
}

func inlineCode(s string) string { return "`" + s + "`" }
