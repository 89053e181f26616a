//go:build linux || darwin || freebsd

package pause

import (
	"io"
	"net"
	"runtime"
	"testing"
	"time"
)

func TestLastRequestInSocketDatesFromItsPacket(t *testing.T) {
	for _, c := range []struct {
		what           string
		pause, age     time.Duration
		size           int
		datesFromPause bool
	}{
		{"short pause", LongThreshold, 400 * time.Millisecond, 20, false},
		{"end of a short pause", LongThreshold, 0, 20, false},
		{"long pause", time.Minute, Interval + 1, 20, false},
		{"several reads", time.Minute, time.Second, 20_000, false},
		{"end of a long pause", LongThreshold + 1, Interval, 20, true},
		{"packet before the pause", time.Minute, time.Hour, 20, true},
	} {
		f := newFixture(t)
		f.packetAge = func(net.Conn) (time.Duration, bool) { return c.age, true }
		client := f.dial()
		server, reader := f.accept()
		f.write(client, c.size)
		f.await(func() bool { return countUnread(Unwrap(server)) == c.size })
		start := f.skipTime(c.pause)
		_, err := io.CopyBuffer(struct{ io.Writer }{io.Discard},
			io.LimitReader(reader, int64(c.size)), make([]byte, 4096))
		f.check(err)
		want := f.Now() - c.age
		if c.datesFromPause {
			want = start
		}
		earlier, last := reader.Date(1).Best(), reader.Date(0).Best()
		if earlier != start || last != want {
			t.Errorf("%s: the input dates from %s and %s, want %s and %s",
				c.what, earlier, last, start, want)
		}
	}
}

func TestOnlyWholeBacklogIsOneRecord(t *testing.T) {
	record := []byte{23, 3, 3, 0, 2, 'a', 'b'}
	for size, want := range map[int]bool{len(record) - 1: false, len(record): true, 20: false} {
		b := backlog{size: size, left: size}
		b.take(record[:5])
		if got := b.take(make([]byte, size-5)).oneRecord; got != want {
			t.Errorf("with %d bytes, oneRecord is %t", size, got)
		}
	}
}

func TestKernelReportsAgeOfDataAndNotOfClose(t *testing.T) {
	if runtime.GOOS != "linux" {
		t.Skip("only Linux reports the age")
	}
	f := newFixture(t)
	client := f.dial()
	server, _ := f.accept()
	ageOfData := func() time.Duration {
		age, _ := readPacketAge(Unwrap(server))
		return age
	}
	f.write(client, 1)
	f.await(func() bool { return HasMoreInput(server) && ageOfData() >= Interval })
	f.check(client.Close())
	_, err := io.Copy(io.Discard, server)
	f.check(err)
	if age := ageOfData(); age < Interval {
		t.Errorf("after the close, the data has the age %s", age)
	}
}
