package metrics

import (
	"strings"

	"github.com/coordd/coordd/internal/inspection"
)

const (
	maxClasses = inspection.MaxClasses // each adds about 30 Prometheus series
	otherClass = inspection.OtherClass
)

// of returns the counters for the class of a name. mu must be held.
func (l *Locks) of(name string) *class {
	if c := l.classes[name[:max(strings.LastIndexAny(name, ":/"), 0)]]; c != nil {
		return c // most classes have no ID
	}
	var buffer [inspection.MaxClassBytes]byte
	label := inspection.AppendClass(buffer[:0], name)
	c := l.classes[string(label)]
	if c != nil {
		return c
	}
	if len(l.classes) >= maxClasses || string(label) == otherClass {
		return &l.other
	}
	if l.classes == nil {
		l.classes = make(map[string]*class)
	}
	c = new(class)
	l.classes[string(label)] = c
	return c
}
