package main

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"
)

const (
	// scenarioTTL is long enough for every step but the last.
	scenarioTTL = 10 * time.Second
	// expiryTTL leaves redsync, which gives an attempt a twentieth of it, 100 ms.
	expiryTTL = 2 * time.Second
	// lateness is how much later than its TTL a lock may end, and how much later than the
	// release a client may have it that waited.
	lateness = 2 * time.Second
	// contendedWait is how long a waiting client is kept waiting.
	contendedWait = 300 * time.Millisecond
	// extendAfter is how long a lock is held before it is extended.
	extendAfter = 300 * time.Millisecond
	// minExtension is how far that must move the expiry. It is less than extendAfter, because the
	// server may correct its clock in between.
	minExtension = extendAfter / 2
)

// scenario takes one lock through its life with two clients of one library.
type scenario struct {
	first, second lockClient
	name          string
	fence         bool

	held  heldLock
	token int64
}

// errAbsent is the outcome of a step that the library has no way to take.
var errAbsent = errors.New("the library has none")

// run runs every step and says how each went; it stops at the first that
// fails, since the later ones rest on it.
func (s *scenario) run(ctx context.Context) bool {
	steps := []struct {
		name string
		run  func(context.Context) (string, error)
	}{
		{"acquire", s.acquire}, {"contend", s.contend}, {"extend", s.extend},
		{"release", s.release}, {"wait", s.wait}, {"expire", s.expire},
	}
	for _, step := range steps {
		detail, err := step.run(ctx)
		if errors.Is(err, errAbsent) {
			detail, err = "(none)", nil
		}
		if err != nil {
			detail = err.Error()
		}
		say(line{Event: "check", Step: step.name, OK: err == nil, Detail: detail})
		if err != nil {
			return false
		}
	}
	return true
}

func (s *scenario) acquire(ctx context.Context) (string, error) {
	var err error
	if s.held, err = s.first.Acquire(ctx, s.name, scenarioTTL); err != nil {
		return "", fmt.Errorf("acquire a free lock: %w", err)
	}
	if err := s.mustHold(ctx, s.held); err != nil {
		return "", err
	}
	if !has(s.first, hidden) {
		remaining, err := integer(s.first.Do(ctx, "PTTL", keyOf(s.name, s.held)))
		if err != nil || remaining <= 0 || remaining > scenarioTTL.Milliseconds() {
			return "", fmt.Errorf("PTTL after the acquire: got %d (%v), want 1 to %d", remaining,
				err, scenarioTTL.Milliseconds())
		}
	}
	s.token, err = s.readToken(ctx, s.held)
	return fmt.Sprintf("token %d", s.token), err
}

func (s *scenario) contend(ctx context.Context) (string, error) {
	if err := s.mustBeRefused(ctx); err != nil {
		return "", err
	}
	if s.native() {
		key := keyOf(s.name, s.held)
		answer, err := s.first.Do(ctx, "LOCK.ACQUIRE", key, "PX", "1000")
		if err == nil || !strings.Contains(err.Error(), "HELD") {
			return "", fmt.Errorf("a native lock of %s: got %v (%v), want HELD", key, answer, err)
		}
	}
	return "", s.mustHold(ctx, s.held)
}

func (s *scenario) mustBeRefused(ctx context.Context) error {
	_, err := s.second.TryAcquire(ctx, s.name, scenarioTTL)
	if !errors.Is(err, errContended) {
		return fmt.Errorf("a second client's acquire: got %v, want the library's refusal", err)
	}
	return nil
}

// native says whether native locks of the same name exist, so that they must be excluded.
func (s *scenario) native() bool {
	return s.fence && !has(s.first, hidden) && !has(s.first, voting)
}

// extend compares the times of expiry. Remaining TTLs would also depend on when they are read.
func (s *scenario) extend(ctx context.Context) (string, error) {
	if has(s.first, fixed) {
		return "", errAbsent
	}
	time.Sleep(extendAfter)
	if has(s.first, hidden) {
		return "", s.held.Extend(ctx)
	}
	before, err := s.expiry(ctx)
	if err != nil {
		return "", err
	}
	if err := s.held.Extend(ctx); err != nil {
		return "", fmt.Errorf("extend an own lock: %w", err)
	}
	after, err := s.expiry(ctx)
	if err != nil {
		return "", err
	}
	moved := after.Sub(before)
	if moved < minExtension {
		return "", fmt.Errorf("the extension moved the expiry by %v; want at least %v", moved,
			minExtension)
	}
	token, err := s.readToken(ctx, s.held)
	if err != nil || !s.sameToken(s.token, token) {
		return "", fmt.Errorf("the token was %d and is %d after the extension (%v); want the same",
			s.token, token, err)
	}
	return fmt.Sprintf("by %v", moved), nil
}

func (s *scenario) release(ctx context.Context) (string, error) {
	if err := s.held.Release(ctx); err != nil {
		return "", fmt.Errorf("release an own lock: %w", err)
	}
	if err := s.mustBeFree(ctx); err != nil {
		return "", err
	}
	if err := s.mustNotOwn(ctx, "a second release", s.held.Release); err != nil {
		return "", err
	}
	next, err := s.second.Acquire(ctx, s.name, scenarioTTL)
	if err != nil {
		return "", fmt.Errorf("acquire after the release: %w", err)
	}
	token, err := s.readToken(ctx, next)
	if err != nil || token <= s.token && token != 0 {
		return "", fmt.Errorf("the token was %d and is %d after the next acquire (%v); want more",
			s.token, token, err)
	}
	if !has(s.first, fixed) {
		err := s.mustNotOwn(ctx, "the former holder's extension", s.held.Extend)
		if err != nil {
			return "", err
		}
	}
	if err := s.mustHold(ctx, next); err != nil {
		return "", err
	}
	return fmt.Sprintf("token %d to %d", s.token, token), next.Release(ctx)
}

// sameToken compares what was read while a lock was held. A vote that comes after the majority may
// bring a larger token.
func (s *scenario) sameToken(before, now int64) bool {
	return now == before || has(s.first, voting) && now > before
}

// mustBeFree checks the name after a release: nothing is left, and a native lock can have it,
// which then excludes the library.
func (s *scenario) mustBeFree(ctx context.Context) error {
	if has(s.first, hidden) {
		return nil
	}
	key := keyOf(s.name, s.held)
	count, err := integer(s.first.Do(ctx, "EXISTS", key))
	for begun := time.Now(); count != 0 && has(s.first, voting) && time.Since(begun) < lateness; {
		// A library may wait for the answers of most servers only.
		time.Sleep(20 * time.Millisecond)
		count, err = integer(s.first.Do(ctx, "EXISTS", key))
	}
	if err != nil || count != 0 {
		return fmt.Errorf("EXISTS after the release: got %d (%v), want 0", count, err)
	}
	if !s.native() {
		return nil
	}
	if _, err := s.first.Do(ctx, "LOCK.ACQUIRE", key, "PX", "10000"); err != nil {
		return fmt.Errorf("a native lock after the release: %w", err)
	}
	// Commands without a condition, as INCR, get an error.
	err = s.mustBeRefused(ctx)
	if err != nil && !strings.Contains(err.Error(), "LOCKED") {
		return fmt.Errorf("while a native lock has the name: %w", err)
	}
	token, err := integer(s.first.Do(ctx, "FENCE", key))
	if err != nil {
		return err
	}
	_, err = s.first.Do(ctx, "LOCK.RELEASE", key, token)
	return err
}

// mustNotOwn expects the library's refusal of what only a holder may do.
func (s *scenario) mustNotOwn(
	ctx context.Context, what string, try func(context.Context) error,
) error {
	if has(s.first, unguarded) {
		return nil
	}
	err := try(ctx)
	if errors.Is(err, errNotOwned) || err == nil && has(s.first, silent) {
		return nil
	}
	return fmt.Errorf("%s: got %v, want the library's refusal", what, err)
}

// wait has the second client wait for the lock until the first gives it back.
func (s *scenario) wait(ctx context.Context) (string, error) {
	if has(s.first, brief) {
		return "", errAbsent
	}
	held, err := s.first.Acquire(ctx, s.name, scenarioTTL)
	if err != nil {
		return "", err
	}
	type outcome struct {
		lock heldLock
		err  error
		at   time.Time
	}
	waiting := make(chan outcome, 1)
	go func() {
		lock, err := s.second.Acquire(ctx, s.name, scenarioTTL)
		waiting <- outcome{lock, err, time.Now()}
	}()
	time.Sleep(contendedWait)
	select {
	case early := <-waiting:
		return "", fmt.Errorf("the second client did not wait (%v)", early.err)
	default:
	}
	released := time.Now()
	if err := held.Release(ctx); err != nil {
		return "", err
	}
	next := <-waiting
	if next.err != nil {
		return "", fmt.Errorf("a client that waited, after the release: %w", next.err)
	}
	late := next.at.Sub(released).Round(time.Millisecond)
	if late > lateness {
		return "", fmt.Errorf("the next holder came %v after the release", late)
	}
	return fmt.Sprintf("until %v after the release", late), next.lock.Release(ctx)
}

func (s *scenario) expire(ctx context.Context) (string, error) {
	if has(s.first, unending) {
		return "", errAbsent
	}
	sent := time.Now()
	old, err := s.first.Acquire(ctx, s.name, expiryTTL)
	if err != nil {
		return "", fmt.Errorf("acquire a lock to let it expire: %w", err)
	}
	next, err := s.second.TryAcquire(ctx, s.name, scenarioTTL)
	for errors.Is(err, errContended) && time.Since(sent) < expiryTTL+2*lateness {
		time.Sleep(20 * time.Millisecond)
		next, err = s.second.TryAcquire(ctx, s.name, scenarioTTL)
	}
	waited := time.Since(sent)
	if err != nil {
		return "", fmt.Errorf("acquire after the expiry: %w (after %v)", err, waited)
	}
	if waited < expiryTTL || waited > expiryTTL+lateness {
		return "", fmt.Errorf("a lock of %v went to the next holder after %v", expiryTTL, waited)
	}
	if err := s.mustNotOwn(ctx, "the release of an expired lock", old.Release); err != nil {
		return "", err
	}
	if err := s.mustHold(ctx, next); err != nil {
		return "", err
	}
	return fmt.Sprintf("after %v", waited.Round(time.Millisecond)), next.Release(ctx)
}

// expiry returns when the held lock expires, by the server's clock.
func (s *scenario) expiry(ctx context.Context) (time.Time, error) {
	at, err := integer(s.first.Do(ctx, "PEXPIRETIME", keyOf(s.name, s.held)))
	if err != nil || at <= 0 {
		return time.Time{}, fmt.Errorf("PEXPIRETIME: got %d (%v), want a time", at, err)
	}
	return time.UnixMilli(at), nil
}

// mustHold checks that the server has the lock as this holder's. Where the value is not known,
// that it is held must do.
func (s *scenario) mustHold(ctx context.Context, lock heldLock) error {
	if has(s.first, hidden) {
		return nil
	}
	key := keyOf(s.name, lock)
	if lock.Holder() == "" {
		if count, err := integer(s.first.Do(ctx, "EXISTS", key)); err != nil || count != 1 {
			return fmt.Errorf("EXISTS: got %d (%v), want 1", count, err)
		}
		return nil
	}
	holder, err := text(s.first.Do(ctx, "GET", key))
	if err != nil || holder != lock.Holder() {
		return fmt.Errorf("GET: got %q (%v), want the holder %q", holder, err, lock.Holder())
	}
	return nil
}

// readToken reads the fencing token in each way that a client has.
func (s *scenario) readToken(ctx context.Context, lock heldLock) (int64, error) {
	if !s.fence || has(s.first, hidden) {
		return 0, nil
	}
	key := keyOf(s.name, lock)
	token, err := integer(s.first.Do(ctx, fenceOf(key, lock)...))
	if err != nil || token <= 0 {
		return 0, fmt.Errorf("FENCE: got %d (%v), want a token", token, err)
	}
	companion, err := integer(s.first.Do(ctx, "GET", "coordd:fence:"+key))
	if err != nil || !s.sameToken(token, companion) {
		return 0, fmt.Errorf("GET of the companion key: got %d (%v), want %d as FENCE said",
			companion, err, token)
	}
	return token, nil
}
