.PHONY: all test clients shipped scale renewals kill-leader mixed upgrade rolling openapi differential move assess wipe

COMMANDS := clients shipped scale renewals mixed upgrade rolling openapi differential move assess wipe

# Who works while leaders are killed: as many at a time as two processors bear.
GROUPS := redisson-lock,redisson-fair,redisson-read-write,redisson-fenced,redisson-spin,redisson-multi,redisson-permit \
	redisson-semaphore,redisson-latch,redisson-3-semaphore,redisson-3-latch \
	redisson-3 jedis,lettuce,spring,shedlock cluster sentinel lost,voting \
	redsync,redislock,rueidislock,valkeylock,goredis,phpredis,symfony-lock,redis-rb,rslock \
	redis-py-lock,python-redis-lock,redbeat,pottery,idiom,redlock,redis-semaphore

all: test $(COMMANDS) kill-leader

test:
	go test ./...

clients: ARGUMENTS := --table
scale: ARGUMENTS := --size 10,1000,10000

$(COMMANDS):
	go run . $@ $(ARGUMENTS)

kill-leader: $(GROUPS:%=kill-leader/%)

kill-leader/%:
	go run . kill-leader --client $* $(ARGUMENTS)
