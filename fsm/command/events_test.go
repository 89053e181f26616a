package command

import (
	"reflect"
	"strings"
	"testing"
)

// An events function that is registered with the wrong kind panics here.
func TestEveryKindReportsKeyRemoval(t *testing.T) {
	for _, op := range samples() {
		if events := KeyspaceEvents(op, Name{}, false); op.ReadOnly() && events != "" {
			t.Errorf("%T only reads, but has the events %q", op, events)
		}
		events := KeyspaceEvents(op, Name{}, true)
		if !strings.HasSuffix(events, "gdel") && !strings.HasSuffix(events, "xexpired") {
			t.Errorf("%T has the events %q for a removed key", op, events)
		}
	}
}

func TestKeyspaceEvents(t *testing.T) {
	a, b := Name{Key: "a"}, Name{Key: "b"}
	for _, test := range []struct {
		op               Op
		changed, removed string
	}{
		{Delete{}, "", "gdel"},
		{Set{}, "$set", "$set gexpire xexpired"},
		{SetOwned{Expiry: Expiry{ExpiryRelative, 1}}, "$set gexpire", "$set gexpire xexpired"},
		{ExpireKey{}, "gexpire", "gdel"},
		{GetExpire{}, "gpersist", "gdel"},
		{MemberRemove{Type: Hash}, "hhdel", "hhdel gdel"},
		{SetStore{How: Union}, "ssunionstore", "gdel"},
		{SetMove{From: a, To: b}, "ssrem", "ssrem gdel"},
		{SortedCut{Span: Span{By: ByBytes}}, "zzremrangebylex", "zzremrangebylex gdel"},
		{ListMove{a, b, Head, Tail}, "llpop", "llpop gdel"},
		{ListMove{a, a, Head, Tail}, "lrpush llpop", "llpop gdel"},
	} {
		changed, removed := KeyspaceEvents(test.op, a, false), KeyspaceEvents(test.op, a, true)
		if changed != test.changed || removed != test.removed {
			t.Errorf("%#v: got %q and %q, want %q and %q",
				test.op, changed, removed, test.changed, test.removed)
		}
	}
}

// The methods behind ElementsOf and WithSeed are optional, so this test finds a missing one.
func TestElementsAndSeedsAreDeclared(t *testing.T) {
	for _, op := range samples() {
		of := reflect.TypeOf(op)
		if _, has := of.FieldByName("Seed"); has && reflect.DeepEqual(WithSeed(op, 12345), op) {
			t.Errorf("%T has a seed but no withSeed method", op)
		}
		if _, declared := op.(hasElements); declared || SinceOf(op) == 1 || op.Kind() == KindScript ||
			op.Kind() == KindScriptCache || op.Kind() == kindHoldAcquireOwned ||
			op.Kind() == kindJobAcquire { // these have own limits
			continue
		}
		for field := range of.Fields() {
			if holdsBytes(field.Type) && field.Type != reflect.TypeFor[Span]() { // bounds are not stored
				t.Errorf("%T has the field %s but no elements method", op, field.Name)
			}
		}
	}
}

func holdsBytes(of reflect.Type) bool {
	if of.Kind() == reflect.Slice {
		return of == reflect.TypeFor[[]byte]() || holdsBytes(of.Elem())
	}
	if of.Kind() == reflect.Struct {
		for field := range of.Fields() {
			if holdsBytes(field.Type) {
				return true
			}
		}
	}
	return false
}
