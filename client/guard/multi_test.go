package guard_test

import (
	"context"
	"errors"
	"net/http"
	"net/http/httptest"
	"slices"
	"testing"

	"github.com/coordd/coordd/client"
	"github.com/coordd/coordd/client/clienttest"
	"github.com/coordd/coordd/client/guard"
	"github.com/coordd/coordd/client/guard/dynamoguard"
	"github.com/coordd/coordd/client/guard/httpguard"
	"github.com/coordd/coordd/client/guard/s3guard"
)

func multiLock(t *testing.T, locker *client.Locker, names ...string) *client.Held {
	t.Helper()
	held, err := locker.MultiLock(names).Lock(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	return held
}

func TestFenceOfMultiLockHasAllNamesInOrder(t *testing.T) {
	cluster := clienttest.Start(t)
	locker := cluster.Locker()
	held := multiLock(t, locker, "c", "a", "b")
	fence := guard.Of(held)
	var names []string
	err := guard.Verify(func(_ context.Context, one guard.Fence) error {
		if one.Token() == held.Token() {
			names = append(names, one.Lock())
		}
		return one.Validate()
	}).Each(t.Context(), fence)
	if err != nil || !slices.Equal(names, []string{"a", "b", "c"}) || fence.Lock() != "" {
		t.Errorf("got the names %q, the lock %q and %v", names, fence.Lock(), err)
	}
	verify := guard.Cluster(cluster.Client())
	if err := errors.Join(verify(t.Context(), fence), held.Release(t.Context())); err != nil {
		t.Fatal(err)
	}
	if err := verify(t.Context(), fence); !errors.Is(err, guard.ErrStale) {
		t.Errorf("after the release: got %v", err)
	}
	single := guard.Of(multiLock(t, locker, "d"))
	if single.Validate() != nil || single.Lock() != "d" {
		t.Errorf("a multi-lock of one name has the fence %v", single)
	}
	for _, invalid := range []string{"f\x00g", "\xff"} {
		fence := guard.Of(multiLock(t, locker, "e"+invalid, invalid, "valid"+invalid[:1]))
		if _, err := fence.Split(); !errors.Is(err, guard.ErrInvalid) {
			t.Errorf("the name %q: got %v", invalid, err)
		}
	}
}

func TestGuardsOfOneNameRefuseMultiLock(t *testing.T) {
	fence := guard.Of(multiLock(t, clienttest.Start(t).Locker(), "a", "b"))
	refusals := map[string]error{"dynamoguard.Write": dynamoguard.Write(t.Context(), nil, fence)}
	_, refusals["dynamoguard.Enter"] = dynamoguard.Enter(fence)
	_, refusals["dynamoguard.Entered"] = dynamoguard.Entered(fence)
	_, refusals["s3guard.Next"] = s3guard.Absent.Next(fence, nil)
	refusals["s3guard.Update"] = s3guard.Update(t.Context(), nil, fence, nil)
	_, refusals["httpguard.Memory"] = httpguard.NewMemory(0).Enter(t.Context(), fence)
	for name, err := range refusals {
		if !errors.Is(err, guard.ErrInvalid) {
			t.Errorf("%s: got %v", name, err)
		}
	}
	if _, err := dynamoguard.NotOlder(fence, "fence"); err != nil {
		t.Errorf("the token of an item: %v", err)
	}
	if err := dynamoguard.Refused(fence, "9223372036854775807"); !errors.Is(err, guard.ErrStale) {
		t.Errorf("an item with a newer token: got %v", err)
	}
}

func TestMultiLockNeedsServerThatKnowsItsLock(t *testing.T) {
	fence := guard.Of(multiLock(t, clienttest.Start(t).Locker(), "a", "b"))
	for want, lock := range map[int]func(*http.Request) (string, error){
		http.StatusBadRequest: httpguard.FromHeader, http.StatusOK: httpguard.Fixed("b"),
	} {
		guarded, err := httpguard.New(httpguard.NewMemory(0), httpguard.Options{Lock: lock})
		if err != nil {
			t.Fatal(err)
		}
		request := httptest.NewRequestWithContext(t.Context(), http.MethodPut, "/", nil)
		httpguard.SetHeaders(request.Header, fence)
		response := httptest.NewRecorder()
		handler := http.HandlerFunc(func(http.ResponseWriter, *http.Request) {})
		guarded.Wrap(handler).ServeHTTP(response, request)
		if response.Code != want {
			t.Errorf("got %d, want %d", response.Code, want)
		}
	}
}
