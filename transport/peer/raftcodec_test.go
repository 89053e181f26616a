package peer

import (
	"bufio"
	"bytes"
	"encoding/hex"
	"reflect"
	"testing"
	"time"

	"github.com/hashicorp/raft"
)

// raftMessages returns a zero value of every message type that is sent in frames.
func raftMessages() []any {
	return []any{
		&raft.AppendEntriesRequest{}, &raft.AppendEntriesResponse{},
		&raft.RequestVoteRequest{}, &raft.RequestVoteResponse{},
		&raft.RequestPreVoteRequest{}, &raft.RequestPreVoteResponse{},
		&raft.TimeoutNowRequest{}, &raft.TimeoutNowResponse{},
	}
}

// fill gives every field a distinct value. If only is not 0, just the bool field with that number
// is set.
func fill(t *testing.T, value reflect.Value, next *uint64, only uint64) {
	t.Helper()
	*next++
	switch kind := value.Kind(); {
	case value.Type() == reflect.TypeFor[time.Time]():
		value.Set(reflect.ValueOf(time.Unix(1_800_000_000, int64(*next)).UTC()))
	case kind == reflect.Struct:
		for _, field := range value.Fields() {
			fill(t, field, next, only)
		}
	case kind == reflect.Pointer:
		value.Set(reflect.New(value.Type().Elem()))
		fill(t, value.Elem(), next, only)
	case kind == reflect.Slice:
		value.Set(reflect.MakeSlice(value.Type(), 2, 2))
		fill(t, value.Index(0), next, only)
		fill(t, value.Index(1), next, only)
	case kind == reflect.Bool:
		value.SetBool(only == 0 || only == *next)
	case kind == reflect.Uint64:
		value.SetUint(*next<<56 | *next)
	case value.CanUint():
		value.SetUint(*next)
	case value.CanInt():
		value.SetInt(int64(*next))
	default:
		t.Fatalf("Raft has a new field of type %s, which frames must carry", value.Type())
	}
}

func payloadOf(t *testing.T, message any) []byte {
	t.Helper()
	encoded := appendRaftFrame([]byte("before"), frameRequest, methodAppend, message)
	f, err := readFrame(bufio.NewReader(bytes.NewReader(encoded[len("before"):])))
	if err != nil {
		t.Fatal(err)
	}
	return f.payload
}

// This test fails if a new version of Raft adds a field.
func TestFramesCarryEveryRaftField(t *testing.T) {
	for only := range uint64(20) {
		for i, sent := range raftMessages() {
			fill(t, reflect.ValueOf(sent).Elem(), new(uint64), only)
			got := raftMessages()[i]
			if err := decodeRaft(payloadOf(t, sent), got); err != nil || !reflect.DeepEqual(got, sent) {
				t.Fatalf("%T: %+v arrives as %+v, %v", sent, sent, got, err)
			}
		}
	}
}

func TestRaftMessageWithWrongLengthIsRejected(t *testing.T) {
	for i, sent := range raftMessages() {
		fill(t, reflect.ValueOf(sent).Elem(), new(uint64), 0)
		payload := payloadOf(t, sent)
		for length := range payload {
			if decodeRaft(payload[:length], raftMessages()[i]) == nil {
				t.Fatalf("%T was accepted with %d of its %d bytes", sent, length, len(payload))
			}
		}
		if decodeRaft(append(payload, 0), raftMessages()[i]) == nil {
			t.Fatalf("%T was accepted with a trailing byte", sent)
		}
	}
}

// Nodes of different releases read each other's frames, so these bytes must never change.
func TestRaftFrameEncodingIsStable(t *testing.T) {
	header := raft.RPCHeader{ProtocolVersion: 3, ID: []byte("a"), Addr: []byte("b")}
	entry := &raft.Log{
		Index: 7, Term: 8, Type: raft.LogNoop, AppendedAt: time.Unix(0, 9), Data: []byte("d"),
	}
	for want, message := range map[string]any{
		"01020304" + "00" + "01" + "070801" + "09" + "00" + "0164": &raft.AppendEntriesRequest{
			RPCHeader: header, Term: 1, PrevLogEntry: 2, PrevLogTerm: 3, LeaderCommitIndex: 4,
			Entries: []*raft.Log{entry},
		},
		"01020100": &raft.AppendEntriesResponse{RPCHeader: header, Term: 1, LastLog: 2, Success: true},
		"0102030001": &raft.RequestVoteRequest{
			RPCHeader: header, Term: 1, LastLogIndex: 2, LastLogTerm: 3, LeadershipTransfer: true,
		},
		"020001": &raft.RequestVoteResponse{RPCHeader: header, Term: 2, Granted: true},
		"010203": &raft.RequestPreVoteRequest{
			RPCHeader: header, Term: 1, LastLogIndex: 2, LastLogTerm: 3,
		},
		"0201": &raft.RequestPreVoteResponse{RPCHeader: header, Term: 2, Granted: true},
		"":     &raft.TimeoutNowRequest{RPCHeader: header},
	} {
		if got := hex.EncodeToString(payloadOf(t, message)); got != "0301610162"+want {
			t.Errorf("%T encodes as %s, want 0301610162%s", message, got, want)
		}
	}
}

func FuzzRaftRequest(f *testing.F) {
	f.Add(uint8(methodAppend), []byte{3, 1, 'a', 0, 1, 2, 3, 4, 0, 1, 7, 8, 0, 9, 0, 1, 'd'})
	f.Add(uint8(methodAppend), []byte{3, 0, 0, 1, 2, 3, 4, 0, 0xff, 0xff, 0xff, 0xff, 0x7f})
	f.Add(uint8(methodVote), []byte{3, 0, 0, 1, 2, 3, 0, 1})
	f.Fuzz(func(t *testing.T, rpcMethod uint8, payload []byte) {
		read := frame{kind: frameRequest, method: method(rpcMethod), payload: payload}
		first, err := decodeRaftRequest(read)
		if err != nil {
			return
		}
		read.payload = payloadOf(t, first)
		if again, err := decodeRaftRequest(read); err != nil || !reflect.DeepEqual(first, again) {
			t.Fatalf("%x decodes as %+v, but after a round trip as %+v, %v", payload, first, again, err)
		}
	})
}
