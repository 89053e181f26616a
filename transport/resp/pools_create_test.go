package resp

import "testing"

func TestPoolCreateComparesOnlyGivenSettings(t *testing.T) {
	t.Parallel()
	d := openDoor(t, nil)
	client := d.dial()
	created := client.do("POOL.CREATE p PARTITIONS 8")
	for _, setting := range []struct{ altered, standard string }{
		{"ZONES even", "ZONES ignored"},
		{"DEBOUNCE 5000", "DEBOUNCE 1000"},
		{"DRAIN 60000", "DRAIN 30000"},
		{"MOVES 4", "MOVES 0"},
		{"WARMUP 900", "WARMUP 0"},
		{"BALANCE load", "BALANCE count"},
		{"REPORT 500", "REPORT 0"},
		{"TOLERANCE 20", "TOLERANCE 10"},
	} {
		altered := client.do("POOL.ALTER p " + setting.altered)
		for _, given := range []string{"", " PARTITIONS 8", " " + setting.altered} {
			got := client.do("POOL.CREATE p" + given)
			if len(got.Elements) != len(created.Elements) ||
				field(t, got, "version") != field(t, altered, "version") {
				t.Errorf("after %s, POOL.CREATE p%s = %s", setting.altered, given, show(got))
			}
		}
		client.wantPrefix("POOL.CREATE p "+setting.standard, "-POOLEXISTS ")
	}
	client.wantPrefix("POOL.CREATE p PARTITIONS 4096", "-POOLEXISTS ")
}
