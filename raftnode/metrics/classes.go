package metrics

import (
	"strings"
	"unicode/utf8"
)

// Limits on classes. Each class adds about 30 Prometheus series.
const (
	maxClasses     = 200
	maxClassBytes  = 128 // bytes
	otherClass     = "other"
	classSeparator = ":/"
)

// of returns the class of a name, which is the part before its last colon or slash. Names without a
// separator, and names whose class exceeds the limits, are in the class "other". mu must be held.
func (l *Locks) of(name string) *class {
	end := strings.LastIndexAny(name, classSeparator)
	if end <= 0 || end > maxClassBytes {
		return &l.other
	}
	c := l.classes[name[:end]]
	if c != nil {
		return c
	}
	if len(l.classes) >= maxClasses || name[:end] == otherClass || !utf8.ValidString(name[:end]) {
		return &l.other
	}
	if l.classes == nil {
		l.classes = make(map[string]*class)
	}
	c = new(class)
	l.classes[strings.Clone(name[:end])] = c // name may point into a large log entry
	return c
}
