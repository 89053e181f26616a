package assess

import (
	"context"
	"fmt"
	"regexp"
	"strconv"
	"time"

	"github.com/coordd/coordd/cmd/coordd/internal/move"
)

const (
	pageKeys = 100
	// examinedHashes is how many hashes of a prefix have their fields compared with Redisson's.
	examinedHashes = 10
)

var (
	lockLike = regexp.MustCompile(`(?i)(^|[^bc])lock|mutex|(^|[^e])lease|semaphore|` +
		`laravel_unique_job|laravel-queue-overlap|framework/schedule-`)
	// redissonHolder is a client's UUID and a thread's number.
	redissonHolder = regexp.MustCompile(`^[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}:\d+(:write)?$`)
)

// scan examines a sample of the keys and returns their number.
func scan(ctx context.Context, conn *move.Conn, all *groups, options Options) (int64, error) {
	began, reported := time.Now(), time.Now()
	sampled, cost := 0, 0
	for cursor := "0"; ; {
		page, err := conn.Do(ctx, "SCAN", cursor, "COUNT", strconv.Itoa(pageKeys))
		if err != nil {
			return 0, fmt.Errorf("SCAN: %w", err)
		}
		var keys []string
		for _, key := range page.Elements[1].Elements {
			keys = append(keys, string(key.Text))
		}
		if err := examine(ctx, conn, all, keys); err != nil {
			return 0, err
		}
		sampled, cost = sampled+len(keys), cost+max(len(keys), pageKeys)
		if cursor = string(page.Elements[0].Text); cursor == "0" || sampled >= options.Sample {
			return int64(sampled), nil
		}
		if time.Since(reported) >= time.Second {
			reported = time.Now()
			fmt.Fprintf(options.Progress, "sampled %d keys\n", sampled)
		}
		due := began.Add(time.Duration(cost) * time.Second / time.Duration(options.Rate))
		select {
		case <-time.After(time.Until(due)):
		case <-ctx.Done():
			return 0, context.Cause(ctx)
		}
	}
}

func examine(ctx context.Context, conn *move.Conn, all *groups, keys []string) error {
	var questions [][]string
	for _, key := range keys {
		questions = append(questions, []string{"TYPE", key}, []string{"PTTL", key})
	}
	replies, err := conn.Pipeline(ctx, questions...)
	if err != nil {
		return fmt.Errorf("examine keys: %w", err)
	}
	for i, key := range keys {
		kind, expires := string(replies[2*i].Text), replies[2*i+1].Integer >= 0
		g, derived := all.of(key)
		if kind == "none" || derived {
			continue
		}
		g.stored++
		g.claimed = g.claimed || expires && lockLike.MatchString(g.prefix)
		g.data = g.data || !expires
		switch kind {
		case "string", "list", "set", "zset":
		case "hash":
			if expires && g.hashes < examinedHashes {
				g.hashes++
				g.redisson = g.redisson || hasRedissonHolder(ctx, conn, key)
			}
		default:
			g.problem = "coordd has no type " + kind
		}
	}
	return nil
}

// hasRedissonHolder reads the fields of a small hash. Errors mean that the key has changed.
func hasRedissonHolder(ctx context.Context, conn *move.Conn, key string) bool {
	if size, err := conn.Do(ctx, "HLEN", key); err != nil || size.Integer > pageKeys {
		return false
	}
	fields, _ := conn.Do(ctx, "HKEYS", key)
	for _, field := range fields.Elements {
		if redissonHolder.Match(field.Text) {
			return true
		}
	}
	return false
}
