package poolwork

import (
	"bufio"
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"strconv"
)

// joined is the first message to the command.
type joined struct {
	Type        string `json:"type"`
	Pool        string `json:"pool"`
	Worker      string `json:"worker"`
	Incarnation string `json:"incarnation"`
	Partitions  int    `json:"partitions"`
}

// ping asks the command for the number of messages that it has read.
var ping any = pingMessage{"ping"}

type pingMessage struct {
	Type string `json:"type"`
}

// notice is a message to the command about one partition.
type notice struct {
	Type      string `json:"type"`
	Partition int    `json:"partition"`
	// Token is a string in JSON, because some languages round large numbers.
	Token   uint64  `json:"token,omitempty,string"`
	Key     *string `json:"key,omitempty"`
	Owner   *string `json:"owner,omitempty"`
	Address *string `json:"address,omitempty"`
	Parked  bool    `json:"parked,omitempty"`
}

// request is a message from the command. Pointers tell a missing field from a zero.
type request struct {
	Type      string      `json:"type"`
	Partition *int        `json:"partition"`
	Token     json.Number `json:"token"`
	Load      *float64    `json:"load"`
	Key       *string     `json:"key"`
	Read      *int64      `json:"read"`
	Unhealthy string      `json:"unhealthy"`

	token uint64
}

// parseRequest decodes a line, and checks that it has the fields that its type needs.
func parseRequest(line []byte) (r request, err error) {
	if err := json.Unmarshal(line, &r); err != nil {
		return r, fmt.Errorf("it is not a message (%w); write other output to stderr", err)
	}
	switch r.Type {
	case "lookup":
		if r.Key == nil {
			return r, errors.New(`it has no "key"`)
		}
		return r, nil
	case "pong":
		if r.Read == nil {
			return r, errors.New(`it needs the number of messages that were "read"`)
		}
		return r, nil
	case "ready":
	case "released":
		if r.token, err = strconv.ParseUint(r.Token.String(), 10, 64); err != nil {
			return r, errors.New(`it needs the "token" of the partition`)
		}
	case "load":
		if r.Load == nil || *r.Load < 0 {
			return r, errors.New(`it needs a "load" of 0 or more`)
		}
	default:
		return r, errors.New(`its "type" is not ready, released, load, lookup or pong`)
	}
	if r.Partition == nil {
		return r, errors.New(`it has no "partition"`)
	}
	return r, nil
}

// maxLineBytes limits a line from the command.
const maxLineBytes = 1 << 20

// readLines calls handle with each line that is not blank, until the input ends. Of a line that is
// too long, it passes the beginning and an error.
func readLines(input io.Reader, handle func(line []byte, err error)) {
	lines := bufio.NewReaderSize(input, maxLineBytes)
	for skipping := false; ; {
		line, err := lines.ReadSlice('\n')
		tooLong := errors.Is(err, bufio.ErrBufferFull)
		switch line = bytes.TrimSpace(line); {
		case skipping || len(line) == 0:
		case tooLong:
			handle(line, fmt.Errorf("it is longer than %d bytes", maxLineBytes))
		default:
			handle(line, nil)
		}
		skipping = tooLong
		if err != nil && !tooLong {
			return
		}
	}
}
