package native

import (
	"bytes"
	"net"
	"strings"
	"testing"

	"github.com/coordd/coordd/fsm/command"
	"github.com/coordd/coordd/transport/transporttest"
)

func words(line string) [][]byte { return bytes.Fields([]byte(line)) }

// reads gives what reads a line as an operator sends it.
func reads(t testing.TB) func(argv [][]byte) (Call, *command.Reply) {
	service := newService(t, transporttest.NewFrozenNode())
	who := Caller{Account: service.Anonymous(), Address: &net.TCPAddr{}}
	return func(argv [][]byte) (Call, *command.Reply) {
		return service.Read(string(argv[0]), who, 0, argv)
	}
}

// good has a request for each command in which every option stands.
var good = []string{
	"LOCK.ACQUIRE job SHARED SESSION 1-0 s OWNER o WAIT 9 ASYNC REENTRANT MAXHOLD 50 DELAY 1 ATLEAST 1 META m REQUEST 3 LOW 2", "LOCK.ACQUIRE job px 50 wait 1",
	"LOCK.MACQUIRE 2 a b PX 50", "SEMAPHORE.ACQUIRE p 5 PERMITS 5 PX 50", "ELECTION.CAMPAIGN e VALUE v SESSION 1-0 s OWNER o", "LOCK.RENEW job 7 PX 50",
	"LOCK.RELEASE job 1-0 SESSION 1-0 s OWNER o ALL REQUEST 3 LOW 2", "LOCK.CANCEL job 1-0", "LOCK.CANCEL job OWNER o SESSION 1-0 s", "LOCK.CANCEL job NUMBER 7 SESSION 1-0 s",
	"LOCK.META job 7 text SESSION 1-0 s OWNER o REQUEST 3", "LOCK.AWAIT job 1-0 TIMEOUT 9", "LOCK.AWAIT job 1-0 ASYNC", "ELECTION.PROCLAIM e 7 VALUE v SESSION 1-0 s",
	"ELECTION.TRANSFER e 7 TO cid SESSION 1-0 s REQUEST 9", "ELECTION.TRANSFER e 7 TO 1-0 SESSION 1-0 s", "LOCK.INFO job", "LOCK.LIST CURSOR a COUNT 9 MATCH * ALL", "LOCK.HISTORY job COUNT 3",
	"LOCK.ACQUIRE job PX 50 TICK t KEEP 500", "LOCK.ACQUIRE job PX 50 PERIOD 1000 AGE 7",
	"JOB.DONE job 7 TICK t KEEP 500 SESSION 1-0 s OWNER o CLOSE", "JOB.DONE job 7 PERIOD 1000 BEGAN 9",
	"JOB.LIST CURSOR a COUNT 9 MATCH *", "JOB.FORGET * REASON r CURSOR c",
	"JOB.DONE job 7 TICK t HOLD", "JOB.LIST FAILING", "JOB.FORGET * REASON r STATUS",
	"FENCE.CHECK a 7 b 1-0", "LOCK.FORCE job REASON r WAITER 1-0 NOW", "SESSION.OPEN PX 2000 EARLY 1000 NAME n META m", "SESSION.RENEW 1-0 s ACK 1-0 1-1", "SESSION.CLOSE 1-0 s",
	"SESSION.LIST CURSOR 1-0 COUNT 9 MATCH * ALL", "SESSION.INFO 1-0", "SESSION.KILL 1-0 REASON r NOW",
	"EVENTS.READ $ NAME a NAME b PREFIX p SESSION 1-0 LOST COUNT 9 BLOCK 9",
	"SESSION.MARK 1-0 s REQUEST 3 LOW 2", "SESSION.GRANT job 1-0",
	"ELECTION.LEADER e", "ELECTION.CANDIDATES e", "ELECTION.RESIGN e 7 SESSION 1-0 s OWNER o",
	"POOL.CREATE p PARTITIONS 8 ZONES apart DEBOUNCE 1 DRAIN 1000 MOVES 4", "POOL.ALTER p MOVES 4",
	"POOL.DELETE p 1-0", "POOL.LIST", "POOL.INFO p", "POOL.EXPLAIN p key", "POOL.PIN p 2 w",
	"POOL.EVICT p w REASON r NOW", "POOL.ACK p w SESSION 1-0 s 2 7",
	"POOL.JOIN p w SESSION 1-0 s WEIGHT 2 ZONE z ADDRESS a GRACE 9 TAKEOVER 1-1 t",
	"POOL.LEAVE p w SESSION 1-0 s RESTART 9", "POOL.ASSIGNMENT p w SESSION 1-0 s",
	"POOL.CREATE p WARMUP 9 BALANCE load REPORT 100 TOLERANCE 5", "POOL.ALTER p MOVES 4 WARMUP 0",
	"POOL.READY p w SESSION 1-0 s 2 7", "POOL.REPORT p w SESSION 1-0 s 2 0", "POOL.OWNER p key",
	"POOL.SYNC p w SESSION 1-0 s BASIC REPORT 1 STARTED LEAVING CRASHED UNHEALTHY why FAILING 2 " +
		"RELEASED 2 1 7 2 7 READY 0 LOAD 1 3 0",
	"POOL.PARK p 2 REASON r", "POOL.RESUME p 2",
	"POOL.TABLE p SINCE 3 INCARNATION 1-0 BLOCK 9",
	"LOCK.HISTORY job ALL DB 3 COUNT 2", "LOCK.OVERRUNS MATCH j* COUNT 9",
	"LOCK.INSPECT job", "LOCK.TOP BY name DESC KIND hash CONTENDED MATCH * CURSOR 1,2:a COUNT 9",
	"SESSION.LIST ORIGINS", "SESSION.INFO 1-0 ORIGINS", "COORDD.METRICS WINDOW 3600000",
	"COORDD.NODES", "COORDD.RATES", "COORDD.WHOAMI", "COORDD.TRANSFER n2",
	"COORDD.TOKENS", "COORDD.RAISETOKENS CLOCK", "COORDD.RAISETOKENS 7 AHEAD CLUSTER c",
	"MOVE.CREATE m redis://r 3 a: b:", "MOVE.INFO m", "MOVE.BEGIN m", "MOVE.PUT m 7 900 SET a:1 v",
	"MOVE.FLIP m 7 9 coordd", "MOVE.DELETE m 7", "MOVE.STAGE m 7 p", "MOVE.TAKE m 7 9",
}

// fixed are the commands whose number of arguments the listeners check.
var fixed = map[string]bool{
	"LOCK.INSPECT": true, "SESSION.CLOSE": true, "ELECTION.LEADER": true,
	"ELECTION.CANDIDATES": true, "POOL.DELETE": true, "POOL.LIST": true, "POOL.INFO": true,
	"POOL.EXPLAIN": true, "POOL.PIN": true, "POOL.ASSIGNMENT": true, "POOL.OWNER": true,
	"COORDD.NODES": true, "COORDD.RATES": true, "COORDD.WHOAMI": true, "SESSION.GRANT": true,
	"COORDD.TOKENS": true,
	"MOVE.BEGIN":    true, "MOVE.FLIP": true, "MOVE.DELETE": true, "MOVE.TAKE": true,
	"MOVE.CREATE": true, "MOVE.STAGE": true, // a further word is a further prefix
}

func TestEveryOptionIsRead(t *testing.T) {
	covered, read := map[string]bool{}, reads(t)
	for _, line := range good {
		argv := words(line)
		name := string(argv[0])
		covered[name] = true
		if _, refusal := read(argv); refusal != nil {
			t.Errorf("%s: %s", line, refusal.Text)
		}
		// One more word is one too many, except where any number may stand.
		if _, refusal := read(append(argv, []byte("surplus"))); refusal == nil && !fixed[name] {
			t.Errorf("%s surplus is accepted", line)
		}
		if least := commands[name].minArgs(); least > 1 {
			if _, refusal := read(argv[:least-1]); refusal == nil {
				t.Errorf("%s is accepted without its last argument", name)
			}
		}
	}
	for name := range commands {
		if Known(name) && !covered[name] {
			t.Errorf("%s is read by no test", name)
		}
	}
}

// Whatever the arguments are, there is an answer: a refusal that is an error without an effect, or
// an op that survives the log.
func FuzzParsers(f *testing.F) {
	for _, line := range good {
		f.Add([]byte(strings.ReplaceAll(line, " ", "\x00")))
	}
	read := reads(f)
	f.Fuzz(func(t *testing.T, data []byte) {
		argv := bytes.Split(data, []byte{0})
		argv[0] = bytes.ToUpper(argv[0])
		call, refusal := read(argv)
		if refusal != nil {
			if !refusal.IsError() || refusal.Code != command.CodeGeneric && refusal.Code != command.CodeLimit {
				t.Fatalf("%q is refused with %+v", argv, refusal)
			}
			return
		}
		op := call.Op
		if a, ok := call.Wait.(*Acquisition); ok {
			op = a.Wrapped()
		}
		if op == nil {
			return
		}
		encoded := command.AppendOp(nil, op)
		decoded, rest, err := command.DecodeOp(encoded)
		if err != nil || len(rest) > 0 || decoded.Kind() != op.Kind() || !bytes.Equal(command.AppendOp(nil, decoded), encoded) {
			t.Fatalf("%q makes %+v, which does not survive the log: %v", argv, op, err)
		}
	})
}
