// Package caseflags defines the flags that describe a case, for latencydemo and for the commands of matrix that measure one case.
package caseflags

import (
	"strconv"

	"github.com/spf13/pflag"

	"felix/internal/cli"
	"felix/internal/workload"
)

// mark is the annotation of the flags of this package.
const mark = "case"

// Add declares the flags, except those whose name f already uses for something else.
func Add(f *pflag.FlagSet, flags []workload.Flag) {
	for _, v := range flags {
		if f.Lookup(v.Name) != nil {
			continue
		}
		flag := f.VarPF(v.Value, v.Name, "", v.Help)
		flag.Annotations = map[string][]string{mark: nil}
		if v.Value.Type() == "bool" {
			flag.NoOptDefVal = "true" // the flag needs no value
		}
	}
}

// Is reports whether this package has declared the flag, which may be nil.
func Is(flag *pflag.Flag) bool {
	if flag == nil {
		return false
	}
	_, marked := flag.Annotations[mark]
	return marked
}

// CheckPayload rejects flags that give a message two sizes.
func CheckPayload(f *pflag.FlagSet) error {
	if f.Changed("payload") && f.Changed("payload-mix") {
		return cli.Usagef("leave one of them out", "--payload cannot be used with --payload-mix")
	}
	if file := f.Lookup("payload-file").Value.(*workload.PayloadFile); f.Changed("payload") && f.Changed("payload-file") {
		if size := f.Lookup("payload").Value.String(); size != strconv.Itoa(file.Bytes) {
			return cli.Usagef("leave --payload out", "--payload %s: the file of --payload-file has %d bytes", size, file.Bytes)
		}
	}
	return nil
}
