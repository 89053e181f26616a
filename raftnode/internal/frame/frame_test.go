package frame

import (
	"bytes"
	"reflect"
	"slices"
	"testing"
	"testing/synctest"

	"github.com/coordd/coordd/fsm/command"
	"github.com/coordd/coordd/raftnode/internal/optest"
	"github.com/coordd/coordd/raftnode/internal/request"
	"github.com/coordd/coordd/transport/peer"
)

type result = request.Result

func done(replies ...command.Reply) result {
	return result{Outcome: request.Done, Replies: replies}
}

func outcomes(results []result) (all []request.Outcome) {
	for _, r := range results {
		all = append(all, r.Outcome)
	}
	return all
}

// encodeResponse returns the single part for results that are ready together.
func encodeResponse(results []result) []byte {
	r := responder{results: slices.Clone(results)}
	for i := range results {
		r.unsent = append(r.unsent, i)
	}
	return r.encodePart()
}

// decodeResponse gives an unknown outcome to each result that the part lacks, as a forwarder does.
func decodeResponse(data []byte, requests int) []result {
	results := slices.Repeat([]result{{Outcome: request.Unknown}}, requests)
	DecodePart(data, requests, func(i int, r result) { results[i] = r })
	return results
}

func TestRoundTrip(t *testing.T) {
	want := []request.Request{
		optest.Numbered(4, optest.Set("a"), optest.Delete("a")),
		request.New(request.Commands, 0, optest.Get("b")),
	}
	got, err := decode(Encode(request.Commands, want))
	if err != nil || len(got) != len(want) {
		t.Fatalf("%+v, %v", got, err)
	}
	for i := range want {
		want[i].Done, want[i].Remote = nil, true
		want[i].Encode()
		if !reflect.DeepEqual(got[i].Request, want[i]) {
			t.Errorf("got %+v, want %+v", got[i].Request, want[i])
		}
	}
	results := []result{
		done(command.OK(), command.Integer(4)),
		{Outcome: request.Unknown, Replies: []command.Reply{command.Nil()}},
	}
	if got := decodeResponse(encodeResponse(results), 2); !reflect.DeepEqual(got, results) {
		t.Fatalf("results %+v", got)
	}
}

// The commands may have run, so their outcome must never be "not proposed".
func TestTruncatedResponseIsUnknown(t *testing.T) {
	whole := encodeResponse([]result{done(command.OK()), done(command.OK())})
	for cut := 1; cut < len(whole); cut++ {
		if got := decodeResponse(whole[:cut], 2); got[1].Outcome != request.Unknown {
			t.Fatalf("cut at %d: outcome %d", cut, got[1].Outcome)
		}
	}
}

func TestRepliesBeyondFrameLimitArriveOnRetry(t *testing.T) {
	const requests, each = 50, 7
	want, got := make([][]command.Reply, requests), make([][]command.Reply, requests)
	for r := range want {
		for i := range each {
			value := bytes.Repeat([]byte{byte(r), byte(i)}, command.MaxValueBytes/2)
			want[r] = append(want[r], command.Bulk(value))
		}
	}
	for frames := 0; !reflect.DeepEqual(got, want); frames++ {
		var open []int
		var results []result
		for r := range got {
			if len(got[r]) < each {
				open, results = append(open, r), append(results, done(want[r][len(got[r]):]...))
			}
		}
		response := encodeResponse(results)
		if len(response) > peer.MaxFrameSize ||
			frames > 2*requests*each*command.MaxValueBytes/peer.MaxFrameSize {
			t.Fatalf("response %d has %d bytes", frames, len(response))
		}
		for i, r := range decodeResponse(response, len(open)) {
			got[open[i]] = append(got[open[i]], r.Replies...)
			complete := len(got[open[i]]) == each
			if complete && r.Outcome != request.Done || !complete && r.Outcome != request.Unknown {
				t.Fatalf("%d replies and outcome %d", len(got[open[i]]), r.Outcome)
			}
		}
	}
}

func TestOversizedReplyIsRejectedAlone(t *testing.T) {
	large, small := done(command.Bulk(make([]byte, peer.MaxFrameSize))), done(command.OK())
	got := outcomes(decodeResponse(encodeResponse([]result{small, large, small}), 3))
	if !slices.Equal(got, []request.Outcome{request.Done, request.Unknown, request.Done}) {
		t.Errorf("behind another reply: %v", got)
	}
	got = outcomes(decodeResponse(encodeResponse([]result{large, small}), 2))
	if !slices.Equal(got, []request.Outcome{request.TooLarge, request.Done}) {
		t.Errorf("as the first reply: %v", got)
	}
}

func TestUndecodableCommandFailsOnlyItsRequest(t *testing.T) {
	good := command.AppendCommand([]byte{1}, command.Command{Op: optest.Set("a")})
	for name, bad := range map[string][]byte{
		"unknown kind": {1, 0xff, 0xff, 3, 2, 0, 0},
		"malformed":    {1, byte(command.KindClockOffset), 3, 0, 0, 0x80},
	} {
		results := make([]result, 3)
		data := slices.Concat([]byte{byte(request.Commands) | AcceptsParts, 3}, good, bad, good)
		put := func(part []byte) { DecodePart(part, 3, func(i int, r result) { results[i] = r }) }
		Serve(data, func(requests []request.Request) {
			for _, r := range requests {
				r.Done(done(command.OK()))
			}
		}, put, put)
		for i, r := range results {
			if r.Outcome != request.Done || len(r.Replies) != 1 || r.Replies[0].IsError() != (i == 1) {
				t.Errorf("%s, request %d: %+v", name, i, r)
			}
		}
	}
}

func TestResultDoesNotWaitForOthers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		one := optest.Numbered(1, optest.Set("a"))
		data := Encode(request.Commands, []request.Request{one, one})
		data[0] |= AcceptsParts
		var requests []request.Request
		parts, response := make(chan []byte, 2), make(chan []byte, 1)
		Serve(data, func(all []request.Request) { requests = all },
			func(data []byte) { parts <- data }, func(data []byte) { response <- data })
		requests[1].Done(done(command.OK()))
		first := outcomes(decodeResponse(<-parts, 2))
		requests[0].Done(done(command.OK()))
		last := outcomes(decodeResponse(<-response, 2))
		if !slices.Equal(first, []request.Outcome{request.Unknown, request.Done}) ||
			!slices.Equal(last, []request.Outcome{request.Done, request.Unknown}) {
			t.Errorf("the part has %v, and the response %v", first, last)
		}
	})
}

func TestFrameWithoutPartsIsRefused(t *testing.T) {
	data := Encode(request.Commands, []request.Request{optest.Numbered(1, optest.Set("a"))})
	response := []byte("none")
	Serve(data, func([]request.Request) { t.Error("the request was submitted") },
		func([]byte) {}, func(data []byte) { response = data })
	if len(response) != 0 {
		t.Errorf("the response is %q", response)
	}
}

func TestPartsKeepFrameLimit(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		value := command.Bulk(make([]byte, peer.MaxFrameSize/3))
		var response []byte
		r := newResponder(3, func([]byte) {}, func(data []byte) { response = data })
		for i := range 3 {
			r.put(2-i, done(value, value))
		}
		if len(response) > peer.MaxFrameSize {
			t.Fatalf("a response of %d bytes", len(response))
		}
		var order, replies []int
		DecodePart(response, 3, func(i int, r result) {
			order, replies = append(order, i), append(replies, len(r.Replies))
			if complete := len(r.Replies) == 2; complete != (r.Outcome == request.Done) {
				t.Errorf("request %d has %d replies and outcome %d", i, len(r.Replies), r.Outcome)
			}
		})
		if !slices.Equal(order, []int{2, 1, 0}) || !slices.Equal(replies, []int{2, 0, 0}) {
			t.Errorf("requests %v with %v replies", order, replies)
		}
		DecodePart(response[:len(response)-1], 3, func(i int, _ result) {
			if i == 0 {
				t.Error("a truncated result was delivered")
			}
		})
		DecodePart(response, 2, func(i int, _ result) { t.Errorf("got result %d of 2", i) })
	})
}

func FuzzDecodeFrame(f *testing.F) {
	f.Add(Encode(request.Commands, []request.Request{optest.Numbered(1, optest.Get("a"))}))
	f.Add([]byte{1, 1, 1})
	f.Fuzz(func(t *testing.T, data []byte) {
		requests, _ := decode(data)
		for _, r := range requests {
			if r.rejection.IsError() {
				continue // it never reaches the log
			}
			for _, encoded := range r.Encoded {
				c, rest, err := command.DecodeCommand(encoded)
				if err != nil || len(rest) > 0 || !bytes.Equal(encoded, command.AppendCommand(nil, c)) {
					t.Fatalf("%+v was accepted as %x, which is not canonical: %v", c, encoded, err)
				}
			}
		}
	})
}

func FuzzDecodeResponse(f *testing.F) {
	f.Add(encodeResponse([]result{done(command.OK())}), uint8(1))
	f.Fuzz(func(t *testing.T, data []byte, requests uint8) {
		DecodePart(data, int(requests), func(i int, _ result) {
			if i < 0 || i >= int(requests) {
				t.Fatalf("result %d of %d", i, requests)
			}
		})
	})
}
