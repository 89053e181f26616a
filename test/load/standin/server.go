package standin

import (
	"errors"
	"net"
	"strconv"
	"sync"
	"time"

	"github.com/coordd/coordd/transport/resp/wire"
)

// Mistake is a fault that the server injects into every hundredth command.
type Mistake int

// The faults.
const (
	None    Mistake = iota
	Skips           // executes the command twice and sends only the second reply
	Loses           // replies OK without executing the command
	Refuses         // replies with an error
	Hangs           // stalls for half a second
	Closes          // closes the connection
)

// faultInterval is the number of commands from one fault to the next.
const faultInterval = 100

// hangTime is the duration of the fault Hangs.
const hangTime = 500 * time.Millisecond

// Server is a fake node. It supports INCR, SET with NX, GET, and EVAL of a release script.
type Server struct {
	mistake Mistake

	mu       sync.Mutex
	values   map[string]string
	commands int
}

// Serve serves until the listener is closed.
func Serve(listener net.Listener, mistake Mistake) {
	s := &Server{mistake: mistake, values: map[string]string{}}
	for {
		socket, err := listener.Accept()
		if err != nil {
			return
		}
		go s.serve(socket)
	}
}

func (s *Server) serve(socket net.Conn) {
	defer socket.Close()
	requests := wire.NewRequests(socket, wire.RequestLimits{})
	var answers []byte
	for {
		arguments, err := requests.Next()
		if errors.Is(err, wire.ErrIncomplete) {
			if _, err = socket.Write(answers); err == nil {
				answers, err = answers[:0], requests.Fill()
			}
			if err == nil {
				continue
			}
		}
		if err != nil {
			return
		}
		answer, ok := s.answer(arguments)
		if !ok {
			_, _ = socket.Write(answers) // the client may have disconnected
			return
		}
		answers = append(answers, answer...)
	}
}

// answer executes a command. If ok is false, the connection must be closed.
func (s *Server) answer(arguments [][]byte) (answer []byte, ok bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.commands++
	if s.commands%faultInterval != 0 {
		return s.execute(arguments), true
	}
	switch s.mistake {
	case Skips:
		s.execute(arguments)
	case Loses:
		return wire.AppendStatus(nil, "OK"), true
	case Refuses:
		return wire.AppendError(nil, "LIMIT enough"), true
	case Hangs:
		time.Sleep(hangTime)
	case Closes:
		return nil, false
	}
	return s.execute(arguments), true
}

func (s *Server) execute(arguments [][]byte) []byte {
	if len(arguments) < 2 {
		return wire.AppendError(nil, "ERR too few arguments")
	}
	name := string(arguments[1])
	value, exists := s.values[name]
	switch string(arguments[0]) {
	case "INCR":
		n, _ := strconv.ParseInt(value, 10, 64) // a missing counter starts at 0
		s.values[name] = strconv.FormatInt(n+1, 10)
		return wire.AppendInteger(nil, n+1)
	case "GET":
		if !exists {
			return wire.AppendNil(nil, wire.RESP2)
		}
		return wire.AppendBulk(nil, value)
	case "SET":
		if exists && len(arguments) > 3 {
			return wire.AppendNil(nil, wire.RESP2)
		}
		s.values[name] = string(arguments[2])
		return wire.AppendStatus(nil, "OK")
	case "EVAL":
		delete(s.values, string(arguments[3]))
		return wire.AppendInteger(nil, 1)
	}
	return wire.AppendError(nil, "ERR unknown command")
}
