package wire

import "time"

// Fields reads a map of a reply. A field that is missing or has another type reads as zero.
type Fields struct{ value Value }

// FieldsOf returns the reader of a map, or of an array of pairs as RESP2 sends maps.
func FieldsOf(value Value) Fields { return Fields{value} }

// Has reports whether the field exists.
func (f Fields) Has(key string) bool {
	_, found := f.value.Lookup(key)
	return found
}

// Text reads a string.
func (f Fields) Text(key string) string {
	value, _ := f.value.Lookup(key)
	return string(value.Text)
}

// Number reads an integer, which may be sent as a string.
func (f Fields) Number(key string) int64 {
	value, _ := f.value.Lookup(key)
	n, _ := value.Int()
	return n
}

// Count is Number as an int.
func (f Fields) Count(key string) int { return int(f.Number(key)) }

// Flag reports whether a number is not 0.
func (f Fields) Flag(key string) bool { return f.Number(key) != 0 }

// Token reads a fencing token.
func (f Fields) Token(key string) uint64 { return uint64(max(0, f.Number(key))) }

// Duration reads a number of milliseconds.
func (f Fields) Duration(key string) time.Duration {
	return time.Duration(f.Number(key)) * time.Millisecond
}

// Until returns the time from nowMs to an instant in milliseconds, or 0 if that has passed.
func (f Fields) Until(key string, nowMs int64) time.Duration {
	instant := f.Number(key)
	if instant == 0 {
		return 0
	}
	return time.Duration(max(0, instant-nowMs)) * time.Millisecond
}

// Since returns the time from an instant in milliseconds to nowMs, or 0 if either is 0.
func (f Fields) Since(key string, nowMs int64) time.Duration {
	instant := f.Number(key)
	if instant == 0 || nowMs == 0 {
		return 0
	}
	return time.Duration(max(0, nowMs-instant)) * time.Millisecond
}

// Map reads a nested map.
func (f Fields) Map(key string) Fields {
	value, _ := f.value.Lookup(key)
	return Fields{value}
}

// List reads an array or a set.
func (f Fields) List(key string) []Value {
	value, _ := f.value.Lookup(key)
	if value.Type != Array && value.Type != Set {
		return nil
	}
	return value.Elements
}

// Maps reads a list of maps.
func (f Fields) Maps(key string) (maps []Fields) {
	for _, element := range f.List(key) {
		maps = append(maps, Fields{element})
	}
	return maps
}

// Texts reads a list of strings.
func (f Fields) Texts(key string) (texts []string) {
	for _, element := range f.List(key) {
		texts = append(texts, string(element.Text))
	}
	return texts
}
