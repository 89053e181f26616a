package s3guard

import (
	"bytes"
	"errors"
	"fmt"
	"net/http"
	"strconv"
	"strings"

	"github.com/coordd/coordd/client/guard"
	"github.com/coordd/coordd/client/guard/internal/recent"
)

// Object is what was read of a guarded object: its content, and who wrote it.
type Object struct {
	Lock    string // empty for Absent
	Token   uint64 // 0 for Absent
	Content []byte
	etag    string
	writes  recent.Writes
}

// Absent is an object that is not there.
var Absent = Object{}

// Put is a conditional write. Exactly one of IfMatch and IfNoneMatch is set.
type Put struct {
	Body        []byte
	IfMatch     string
	IfNoneMatch string
	mark        recent.Mark
}

// Header has the condition for those who speak HTTP themselves.
func (p Put) Header() http.Header {
	header := http.Header{}
	if p.IfMatch != "" {
		header.Set("If-Match", p.IfMatch)
	}
	if p.IfNoneMatch != "" {
		header.Set("If-None-Match", p.IfNoneMatch)
	}
	return header
}

// ErrNotGuarded is wrapped by the error for an object that was not written by this package.
var ErrNotGuarded = errors.New("not a guarded object")

// The first line of an object is the magic, the token, the lock's name in quotes and the recent
// writes. Objects of the older format, which has no writes, are read too.
const (
	magic      = "coordd-fence/2 "
	olderMagic = "coordd-fence/1 "
	maxLine    = len(magic) + 20 + 4*guard.MaxLockBytes + 8 + 24 + 16*recent.Kept
)

// Open reads an object from its ETag and body, both of one and the same answer to a GetObject. An ETag that is missing or weak cannot be the ground of a condition and is an error.
func Open(etag string, body []byte) (Object, error) {
	if etag == "" || strings.HasPrefix(etag, "W/") {
		return Object{}, fmt.Errorf(
			"the ETag %q is weak or invalid, so it cannot be used in a conditional write", etag)
	}
	line, content, found := bytes.Cut(body[:min(len(body), maxLine)], []byte("\n"))
	if !found {
		return Object{}, notGuarded()
	}
	rest, writes, err := cutWrites(string(line))
	if err != nil {
		return Object{}, err
	}
	token, quoted, _ := strings.Cut(rest, " ")
	lock, err := strconv.Unquote(quoted)
	if err != nil {
		return Object{}, fmt.Errorf("%w: the lock's name in its first line cannot be read", ErrNotGuarded)
	}
	fence, err := guard.Parse(lock, token)
	if err != nil {
		return Object{}, fmt.Errorf("%w: %w", ErrNotGuarded, err)
	}
	content = body[len(line)+1:]
	return Object{
		Lock: fence.Lock(), Token: fence.Token(), Content: content, etag: etag, writes: writes,
	}, nil
}

func notGuarded() error {
	return fmt.Errorf("%w: it does not begin with a line %q", ErrNotGuarded, magic+"TOKEN LOCK WRITES")
}

// cutWrites takes the magic and the recent writes from a first line.
func cutWrites(line string) (rest string, writes recent.Writes, err error) {
	if rest, older := strings.CutPrefix(line, olderMagic); older {
		return rest, recent.Writes{}, nil
	}
	rest, current := strings.CutPrefix(line, magic)
	rest, last, found := strings.CutLast(rest, " ")
	if !current || !found {
		return "", recent.Writes{}, notGuarded()
	}
	if writes, err = recent.Parse(last); err != nil {
		return "", recent.Writes{}, fmt.Errorf("%w: %w", ErrNotGuarded, err)
	}
	return rest, writes, nil
}

// Next is the write that replaces what was read, by the rule "not older than seen". It returns a
// *[guard.StaleError] if the object was written under a newer token, and an error if it belongs
// to another lock. When the store answers that the condition failed, the object has changed,
// perhaps by this very write: see [Object.Wrote].
func (o Object) Next(fence guard.Fence, content []byte) (Put, error) {
	if err := fence.Validate(); err != nil {
		return Put{}, err
	}
	if o.Lock != "" && o.Lock != fence.Lock() {
		return Put{}, fmt.Errorf("the object is guarded by lock %q and not by lock %q; tokens of different locks must not be compared", o.Lock, fence.Lock())
	}
	if o.Token > fence.Token() {
		return Put{}, &guard.StaleError{Fence: fence, Newest: o.Token}
	}
	writes, mark := o.writes.Next()
	put := Put{IfMatch: o.etag, mark: mark}
	lock := strconv.QuoteToASCII(fence.Lock())
	put.Body = fmt.Appendf(nil, "%s%d %s %v\n", magic, fence.Token(), lock, writes)
	put.Body = append(put.Body, content...)
	if o.etag == "" {
		put.IfNoneMatch = "*"
	}
	return put, nil
}

// Enter is the write with which a holder that was just granted the lock shuts out its predecessors: the same content, under its own token.
func (o Object) Enter(fence guard.Fence) (Put, error) { return o.Next(fence, o.Content) }

// NextCurrent is Next by the rule "equals current": the holder must have entered, and nobody after it. Otherwise the error is a *[guard.NotEnteredError] or a *[guard.StaleError].
func (o Object) NextCurrent(fence guard.Fence, content []byte) (Put, error) {
	put, err := o.Next(fence, content)
	if err == nil && o.Token != fence.Token() {
		return Put{}, &guard.NotEnteredError{Fence: fence, Newest: o.Token}
	}
	return put, err
}

// ErrForgotten is returned by [Object.Wrote] when the object no longer remembers.
var ErrForgotten = errors.New("the object no longer records whether this write took effect")

// Wrote reports whether a write of this object happened, also when others have written since. It
// is to be asked of an object that was read after the write: SDKs send a write again when its
// answer was lost, and then the store's refusal is about the writer's own first attempt. The
// error wraps [ErrForgotten] when 16 or more writes came after it, or the object was deleted or
// written in the older format meanwhile.
func (o Object) Wrote(put Put) (bool, error) {
	outcome := o.writes.Outcome(put.mark)
	if outcome == recent.Unwritten && !o.writes.Reaches(put.mark) && o.etag != put.IfMatch {
		outcome = recent.Unknown // the object was begun anew
	}
	if outcome == recent.Unknown {
		return false, ErrForgotten
	}
	return outcome == recent.Written, nil
}
