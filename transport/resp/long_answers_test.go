package resp

import (
	"fmt"
	"net"
	"testing"
	"testing/synctest"
	"time"

	"github.com/coordd/coordd/transport/transporttest"
)

// Clients that ask for every key and do not read the answer hold up others who ask for a moment,
// and lose their connections only when somebody waits.
func TestClientsThatDoNotReadKeepOthersFromKeysForAMomentOnly(t *testing.T) {
	const keys = 1000 // so many that the answer is written while it is encoded
	synctest.Test(t, func(t *testing.T) {
		server, err := NewServer(Config{Node: transporttest.NewFrozenNode(), Version: "test"})
		if err != nil {
			t.Fatal(err)
		}
		defer func() { _ = server.Shutdown(t.Context()) }()
		dial := func() *guest {
			connection, err := server.Dial(t.Context(), &net.TCPAddr{})
			if err != nil {
				t.Fatal(err)
			}
			return newGuest(t, connection)
		}
		reader := dial()
		names := []string{"MSET"}
		for i := range keys {
			names = append(names, fmt.Sprintf("%050d", i), "v")
		}
		reader.doArguments(names...)
		for range maxLongAnswers {
			silent := dial()
			silent.send(request("KEYS *")) // nothing lies between the two ends, so its answer waits
			defer silent.conn.Close()
		}
		time.Sleep(2 * unreadPatience)
		if ended := server.Stats().ConnectionsUnread; ended != 0 {
			t.Errorf("%d connections ended, though nobody waited for them", ended)
		}
		asked := time.Now()
		if answer := reader.do("KEYS *"); len(answer.Elements) != keys {
			t.Fatal(show(answer))
		}
		if waited := time.Since(asked); waited > time.Second {
			t.Errorf("a client that reads waited %s", waited)
		}
		synctest.Wait()
		if ended := server.Stats().ConnectionsUnread; ended != 1 {
			t.Errorf("%d connections ended for one that was needed", ended)
		}
		reader.conn.Close()
	})
}

func TestClientsGetALongAnswerInTheOrderInWhichTheyAsked(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		answers, holder := newLongAnswers(), &connection{ctx: t.Context(), sink: &deadlineWriter{}}
		for range maxLongAnswers {
			answers.take(holder)
		}
		served := make(chan int, 2)
		for client := range 2 {
			go func() {
				if answers.take(&connection{ctx: t.Context(), sink: &deadlineWriter{}}) {
					served <- client
				}
			}()
			time.Sleep(unreadLook * 2 / 3)
		}
		answers.leave(holder)
		if first := <-served; first != 0 {
			t.Errorf("client %d was served first", first)
		}
	})
}
