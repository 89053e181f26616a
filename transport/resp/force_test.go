package resp

import "testing"

func TestFingerprintIsRefusedBeforeFinalization(t *testing.T) {
	t.Parallel()
	operator := openAtVersion(t, 13, func(*Config) {}).dial()
	operator.want("SET job a", "+OK")
	if got := textField(t, operator.do("LOCK.INSPECT job"), "fingerprint"); got != "" {
		t.Errorf("the fingerprint is %q, want none", got)
	}
	operator.wantPrefix("LOCK.FORCE job REASON r FINGERPRINT 0123456789abcdef.0-0",
		"-ERR the cluster cannot check")
	if forced := operator.do("LOCK.FORCE job REASON r"); field(t, forced, "ended") != 1 {
		t.Errorf("an unconditional unlock got %s", show(forced))
	}
}
