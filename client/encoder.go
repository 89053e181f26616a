package client

import (
	"bytes"
	"strconv"

	"github.com/coordd/coordd/transport/resp/wire"
)

const (
	headerBytes  = 16  // room for the array header of any request
	requestBytes = 256 // enough for most acquires and releases
)

// encoder builds a request in one allocation, without a slice of its words.
type encoder struct {
	buffer []byte // room for the header, then the words
	count  int
}

func newEncoder(command string) encoder {
	e := encoder{buffer: make([]byte, headerBytes, requestBytes)}
	e.words(command)
	return e
}

func (e *encoder) words(words ...string) {
	for _, word := range words {
		e.buffer = wire.AppendBulk(e.buffer, word)
	}
	e.count += len(words)
}

func (e *encoder) number(n int64) {
	var digits [20]byte
	e.buffer = wire.AppendBulk(e.buffer, strconv.AppendInt(digits[:0], n, 10))
	e.count++
}

// request returns the complete request.
func (e *encoder) request() []byte {
	var room [headerBytes]byte
	header := wire.AppendArrayHeader(room[:0], e.count)
	request := e.buffer[headerBytes-len(header):]
	copy(request, header)
	return request
}

// appendWords returns a copy of a complete request with further words.
func appendWords(request []byte, words ...string) []byte {
	header, body, _ := bytes.Cut(request, []byte("\r\n"))
	count, _ := strconv.Atoi(string(header[1:])) // an encoder wrote it
	e := encoder{buffer: append(make([]byte, headerBytes, requestBytes), body...), count: count}
	e.words(words...)
	return e.request()
}
