package datadir

import (
	"testing"
	"time"
)

func TestIdentityIsReadableDuringChange(t *testing.T) {
	dir, err := Open(Options{Path: t.TempDir(), ClusterName: "test"})
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = dir.Close() }()
	err = dir.change(func(next *Identity) error {
		next.ClusterID = "new"
		read := make(chan Identity, 1)
		go func() { read <- dir.Identity() }()
		select {
		case identity := <-read:
			if identity.ClusterID != "" {
				t.Error("a change is visible before it is on disk")
			}
		case <-time.After(20 * time.Second):
			t.Error("a reader waits for the change")
		}
		return nil
	})
	if err != nil || dir.Identity().ClusterID != "new" {
		t.Errorf("the identity is %+v after the change: %v", dir.Identity(), err)
	}
}
