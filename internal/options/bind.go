package options

import "flag"

// Bind returns a flag that parses like value, and calls changed whenever value may have changed.
// It connects the values of this package to the plain fields of a struct.
func Bind(value flag.Value, changed func()) flag.Value { return &bound{value, changed} }

// Choices returns the words of a Choice, which may be bound, and nil for any other value.
func Choices(value flag.Value) []string {
	switch value := value.(type) {
	case *bound:
		return Choices(value.value)
	case *Choice:
		return value.Of
	}
	return nil
}

type bound struct {
	value   flag.Value
	changed func()
}

// String implements flag.Value. Package flag also calls it on the zero value.
func (b *bound) String() string {
	if b.value == nil {
		return ""
	}
	return b.value.String()
}

// Set implements flag.Value.
func (b *bound) Set(text string) error {
	defer b.changed()
	return b.value.Set(text)
}

// Reset empties a list.
func (b *bound) Reset() {
	reset(&flag.Flag{Value: b.value})
	b.changed()
}

// Secret reports whether the value must not be shown.
func (b *bound) Secret() bool { return isSecret(&flag.Flag{Value: b.value}) }

// Kind is the placeholder in help.
func (b *bound) Kind() string {
	if value, ok := b.value.(interface{ Kind() string }); ok {
		return value.Kind()
	}
	return ""
}
