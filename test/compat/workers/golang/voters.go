package main

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"strings"

	"github.com/redis/go-redis/v9"
)

// voters holds a connection to each server that stores a client's locks. Usually there is one.
type voters struct{ connections []*redis.Client }

func newVoters(addresses string) *voters {
	v := &voters{}
	for address := range strings.SplitSeq(addresses, ",") {
		v.connections = append(v.connections, redis.NewClient(&redis.Options{Addr: address}))
	}
	return v
}

// do sends a command to all servers. It returns the largest numeric reply, as needed for a fencing
// token, or else the first reply that is not nil.
func (v *voters) do(ctx context.Context, args ...any) (any, error) {
	var best any
	largest := int64(0)
	var failed error
	for _, connection := range v.connections {
		answer, err := goRedisDo(connection)(ctx, args...)
		if err != nil {
			failed = errors.Join(failed, err)
			continue
		}
		number, notNumber := strconv.ParseInt(fmt.Sprint(answer), 10, 64)
		if best == nil || notNumber == nil && number > largest {
			best, largest = answer, number
		}
	}
	if best != nil {
		return best, nil
	}
	return nil, failed
}

func (v *voters) close() error {
	var failed error
	for _, connection := range v.connections {
		failed = errors.Join(failed, connection.Close())
	}
	return failed
}
