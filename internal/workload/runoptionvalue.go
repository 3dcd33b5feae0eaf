package workload

import (
	"fmt"
)

// sizeOption exposes one field of Sizes as a command-line flag and as a key in grid files. It
// implements Value.
type sizeOption struct {
	key         string // name in grid files; the flag has hyphens instead of underscores
	help        string // help text of the flag
	valueType   string // format of the value, for the help text
	defaultText string // the value that applies if the field is not set
	isFactor    bool   // a grid may list several values and compare them
	field       sizeField
}

// autoSize is the default of the options whose value the benchmark can choose by itself.
const autoSize = "auto"

func (s sizeOption) acceptsAuto() bool { return s.defaultText == autoSize }

// String returns the value of the field, or the default if the field is not set.
func (s sizeOption) String() string {
	if text := s.field.text(); text != "" {
		return text
	}
	return s.defaultText
}

// Type returns the format, for the flag's help.
func (s sizeOption) Type() string { return s.valueType }

// Set parses text into the field. If the option accepts "auto", that word resets the field.
func (s sizeOption) Set(text string) error {
	if s.acceptsAuto() && text == autoSize {
		s.field.reset()
		return nil
	}
	err := s.field.set(text)
	if err != nil && s.acceptsAuto() {
		return fmt.Errorf("%w, or auto", err)
	}
	return err
}

// sizeField gives access to a field of Sizes, whatever its type.
type sizeField struct {
	text  func() string // "" if the field is not set
	set   func(text string) error
	reset func() // makes the field unset
}

// plainField returns the accessors for a field whose zero value means "not set".
func plainField[T comparable](field *T, parse func(string) (T, error)) sizeField {
	var zero T
	return sizeField{
		text: func() string {
			if *field == zero {
				return ""
			}
			return fmt.Sprint(*field)
		},
		set: func(text string) error {
			value, err := parse(text)
			*field = value
			return err
		},
		reset: func() { *field = zero },
	}
}

// pointerField returns the accessors for a field in which 0 is a valid value and nil means "not set".
func pointerField[T any](field **T, parse func(string) (T, error)) sizeField {
	return sizeField{
		text: func() string {
			if *field == nil {
				return ""
			}
			return fmt.Sprint(**field)
		},
		set: func(text string) error {
			value, err := parse(text)
			*field = &value
			return err
		},
		reset: func() { *field = nil },
	}
}

// atLeast returns a parser that rejects values below minimum.
func atLeast[T any](minimum T, parse func(text string, minimum T) (T, error)) func(string) (T, error) {
	return func(text string) (T, error) { return parse(text, minimum) }
}
