package command

import (
	"math"

	"github.com/coordd/coordd/fsm/internal/versions"
)

// Score orders the members of a sorted set. It is never NaN.
type Score float64

func (c *coder) score(v *Score) {
	bits := math.Float64bits(float64(*v))
	c.Uint(&bits)
	if !c.Writing {
		if *v = Score(math.Float64frombits(bits)); *v != *v {
			c.Fail()
		}
	}
}

// ScoredMember is a member with its score.
type ScoredMember struct {
	Score  Score  `inspect:"score"`
	Member []byte `inspect:"member"`
}

// SortedReply selects the reply format of a SortedAdd.
type SortedReply uint8

// The formats.
const (
	SortedReplyAdded   SortedReply = 0 // how many members are new
	SortedReplyChanged SortedReply = 1 // how many are new or changed their score (CH)
	SortedReplyScore   SortedReply = 2 // increment the single member's score and return it (INCR)
)

// SortedAdd adds members or changes their scores (ZADD, ZINCRBY). Condition is Always, IfAbsent or
// IfPresent. Only is Always, IfGreater or IfLess, and compares the new score with the current one.
type SortedAdd struct {
	Name      Name           `inspect:"name"`
	Members   []ScoredMember `inspect:"members"`
	Condition Condition      `inspect:"condition"`
	Only      Condition      `inspect:"only"`
	Reply     SortedReply    `inspect:"reply"`
}

// Kind implements Op.
func (SortedAdd) Kind() Kind { return KindSortedAdd }

// ReadOnly implements Op.
func (SortedAdd) ReadOnly() bool { return false }

// Bytes implements Sized.
func (o SortedAdd) Bytes() (bytes int) {
	for i := range o.Members {
		bytes += 15 + len(o.Members[i].Member)
	}
	return bytes
}

func (o SortedAdd) elements() (elements [][]byte, _ int64) {
	for _, each := range o.Members {
		elements = append(elements, each.Member)
	}
	return elements, 0
}

func (o SortedAdd) event() string {
	if o.Reply == SortedReplyScore {
		return "zzincr"
	}
	return "zzadd"
}

func (o *SortedAdd) code(c *coder) {
	c.name(&o.Name)
	list(c, &o.Members, func(c *coder, m *ScoredMember) { c.score(&m.Score); c.Data(&m.Member) })
	c.condition(&o.Condition)
	c.condition(&o.Only)
	c.Byte((*byte)(&o.Reply), byte(SortedReplyScore))
}

// SortedBy is the type of a span's bounds.
type SortedBy uint8

// The types of bounds.
const (
	ByRank  SortedBy = 0 // negative ranks count from the end
	ByScore SortedBy = 1
	ByBytes SortedBy = 2 // lexicographical; meaningful only among equal scores (BYLEX)
)

// Bound is one end of a span.
type Bound struct {
	Rank  int64  `inspect:"rank"`
	Score Score  `inspect:"score"`
	Bytes []byte `inspect:"bytes"`
	// With ByBytes, Beyond puts the bound before (-1) or after (1) all members.
	Beyond int64 `inspect:"beyond"`
	Open   bool  `inspect:"open"` // the bound is exclusive
}

func (c *coder) bound(b *Bound) {
	c.Int(&b.Rank)
	c.score(&b.Score)
	c.Data(&b.Bytes)
	c.Int(&b.Beyond)
	c.Bool(&b.Open)
}

// Span is a range of a sorted set from Min to Max, in descending order if Reverse is set. It skips
// Offset members and has at most Count members, unless Count is negative.
type Span struct {
	By      SortedBy `inspect:"by"`
	Min     Bound    `inspect:"min"`
	Max     Bound    `inspect:"max"`
	Reverse bool     `inspect:"reverse"`
	Offset  int64    `inspect:"offset"`
	Count   int64    `inspect:"count"`
}

func (c *coder) span(s *Span) {
	c.Byte((*byte)(&s.By), byte(ByBytes))
	c.bound(&s.Min)
	c.bound(&s.Max)
	c.Bool(&s.Reverse)
	c.Int(&s.Offset)
	c.Int(&s.Count)
}

func (s Span) bytes() int { return 60 + len(s.Min.Bytes) + len(s.Max.Bytes) }

// SortedRange returns a span (ZRANGE and its variants), or with Counted its size (ZCOUNT,
// ZLEXCOUNT).
type SortedRange struct {
	Name    Name `inspect:"name"`
	Span    Span `inspect:"span"`
	Scores  bool `inspect:"-"`
	Counted bool `inspect:"-"`
}

// Kind implements Op.
func (SortedRange) Kind() Kind { return KindSortedRange }

// ReadOnly implements Op.
func (SortedRange) ReadOnly() bool { return true }

// Bytes implements Sized.
func (o SortedRange) Bytes() int { return o.Span.bytes() }

func (o *SortedRange) code(c *coder) {
	c.name(&o.Name)
	c.span(&o.Span)
	c.Bool(&o.Scores)
	c.Bool(&o.Counted)
}

// SortedRank returns a member's rank, or nil (ZRANK, ZREVRANK). With Score it returns [rank,
// score].
type SortedRank struct {
	Name    Name   `inspect:"name"`
	Member  []byte `inspect:"member"`
	Reverse bool   `inspect:"reverse"`
	Score   bool   `inspect:"-"`
}

// Kind implements Op.
func (SortedRank) Kind() Kind { return KindSortedRank }

// ReadOnly implements Op.
func (SortedRank) ReadOnly() bool { return true }

// Bytes implements Sized.
func (o SortedRank) Bytes() int { return len(o.Member) }

func (o SortedRank) elements() ([][]byte, int64) { return [][]byte{o.Member}, 0 }

func (o *SortedRank) code(c *coder) {
	c.name(&o.Name)
	c.Data(&o.Member)
	c.Bool(&o.Reverse)
	c.Bool(&o.Score)
}

// SortedCut removes a span and returns its size (ZREMRANGEBYSCORE and its variants).
type SortedCut struct {
	Name Name `inspect:"name"`
	Span Span `inspect:"span"`
}

// Kind implements Op.
func (SortedCut) Kind() Kind { return KindSortedCut }

// ReadOnly implements Op.
func (SortedCut) ReadOnly() bool { return false }

// Bytes implements Sized.
func (o SortedCut) Bytes() int { return o.Span.bytes() }

func (o SortedCut) event() string {
	return [...]string{"zzremrangebyrank", "zzremrangebyscore", "zzremrangebylex"}[o.Span.By]
}

func (o *SortedCut) code(c *coder) { c.name(&o.Name); c.span(&o.Span) }

// SortedStore overwrites a name with a span of a sorted set and returns its size (ZRANGESTORE).
type SortedStore struct {
	To   Name `inspect:"to"`
	From Name `inspect:"from"`
	Span Span `inspect:"span"`
}

// Kind implements Op.
func (SortedStore) Kind() Kind { return KindSortedStore }

// ReadOnly implements Op.
func (SortedStore) ReadOnly() bool { return false }

// Bytes implements Sized.
func (o SortedStore) Bytes() int { return o.Span.bytes() }

func (o *SortedStore) code(c *coder) { c.name(&o.To); c.name(&o.From); c.span(&o.Span) }

// SortedPop removes the members with the lowest scores, or with Max the highest, from the first
// sorted set that is not empty (ZPOPMIN, ZMPOP, BZPOPMIN).
type SortedPop struct {
	Names []Name   `inspect:"names"`
	Max   bool     `inspect:"max"`
	Count int64    `inspect:"count"`
	Reply PopReply `inspect:"-"`
}

// Kind implements Op.
func (SortedPop) Kind() Kind { return KindSortedPop }

// ReadOnly implements Op.
func (SortedPop) ReadOnly() bool { return false }

func (o SortedPop) elements() ([][]byte, int64) { return nil, o.Count }

func (o SortedPop) event() string {
	if o.Max {
		return "zzpopmax"
	}
	return "zzpopmin"
}

func (o *SortedPop) code(c *coder) {
	c.names(&o.Names)
	c.Bool(&o.Max)
	c.Int(&o.Count)
	c.Byte((*byte)(&o.Reply), byte(PopNamed))
}

func init() {
	introduce(versions.Collections, "sorted_add", one(func(o SortedAdd) Name { return o.Name }), takes,
		point, elementEventBy(SortedAdd.event))
	introduce(versions.Collections, "sorted_range", one(func(o SortedRange) Name { return o.Name }),
		keeps, rangeRead, noEvents)
	introduce(versions.Collections, "sorted_rank", one(func(o SortedRank) Name { return o.Name }),
		keeps, point, noEvents)
	introduce(versions.Collections, "sorted_cut", one(func(o SortedCut) Name { return o.Name }), takes,
		point, elementEventBy(SortedCut.event))
	introduce(versions.Collections, "sorted_store",
		several(func(o SortedStore) []Name { return []Name{o.To, o.From} }), replaces, point,
		keyEvent("zzrangestore"))
	introduce(versions.Collections, "sorted_pop", several(func(o SortedPop) []Name { return o.Names }),
		takes, point, elementEventBy(SortedPop.event))
}
