package identity

import "testing"

func TestOneFamilyAnswers(t *testing.T) {
	addresses := []string{"10.0.0.1:1", "[fd00::1]:1", "10.0.0.2:1", "[fd00::2]:1"}
	for answers := range 1 << len(addresses) {
		answered := make([]bool, len(addresses))
		for i := range answered {
			answered[i] = answers>>i&1 == 1
		}
		want := answered[0] && answered[2] || answered[1] && answered[3]
		if got := oneFamilyAnswers(addresses, answered); got != want {
			t.Errorf("%v: got %t", answered, got)
		}
	}
	if oneFamilyAnswers(addresses[:1], []bool{false}) {
		t.Error("a family without addresses counts")
	}
}
