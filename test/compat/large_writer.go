package main

import (
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/coordd/coordd/test/compat/resp"
)

// largeWriter overwrites three large values. Each write also sets a unique small key, which shows
// that it was applied even after later writes.
type largeWriter struct {
	prefix       string
	sent         int
	acknowledged []int
}

func (w *largeWriter) marker(number int) string { return w.prefix + strconv.Itoa(number) }

func largeValue(number int) string {
	return strings.Repeat(fmt.Sprintf("%08d", number), largeValueBytes/8)
}

func (w *largeWriter) run(ctx context.Context, address string, wrote func()) {
	for ; ctx.Err() == nil; time.Sleep(5 * time.Millisecond) {
		conn, err := resp.Dial(ctx, address)
		if err != nil {
			continue
		}
		conn.Timeout = stepTimeout
		for err == nil && ctx.Err() == nil {
			w.sent++
			value := largeValue(w.sent)
			_, err = conn.Do("MSET", w.marker(w.sent), "1",
				w.prefix+"a", value, w.prefix+"b", value, w.prefix+"c", value)
			if err == nil {
				w.acknowledged = append(w.acknowledged, w.sent)
				wrote()
			}
		}
		_ = conn.Close()
	}
}

func (w *largeWriter) verify(
	ctx context.Context, query func(context.Context, ...string) (resp.Value, error),
) error {
	for numbers := range slices.Chunk(w.acknowledged, 500) {
		args := []string{"MGET"}
		for _, number := range numbers {
			args = append(args, w.marker(number))
		}
		reply, err := query(ctx, args...)
		if err != nil {
			return err
		}
		for i, key := range args[1:] {
			if i >= len(reply.Elements) || reply.Elements[i].Text != "1" {
				return fmt.Errorf("the acknowledged write of %s is lost", key)
			}
		}
	}
	if len(w.acknowledged) == 0 {
		return nil
	}
	for _, key := range []string{w.prefix + "a", w.prefix + "b", w.prefix + "c"} {
		reply, err := query(ctx, "GET", key)
		if err != nil {
			return err
		}
		// A write whose outcome is unknown may have been applied after a later one.
		number, _ := strconv.Atoi(reply.Text[:min(8, len(reply.Text))])
		older := slices.Index(w.acknowledged[:len(w.acknowledged)-1], number) >= 0
		if older || reply.Text != largeValue(number) {
			return fmt.Errorf("%s is damaged or out of date: it begins like write %d", key, number)
		}
	}
	return nil
}
