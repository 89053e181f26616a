# The mistake: the work takes longer than the TTL.
import os, sys, time, uuid
import redis

host, port = os.environ["LOCK_SERVERS"].split(":")
server = redis.Redis(host, int(port), socket_timeout=1)
release = server.register_script(
    'if redis.call("get", KEYS[1]) == ARGV[1] then return redis.call("del", KEYS[1]) end return 0')

while True:
    try:
        value = uuid.uuid4().hex
        if server.set("job", value, nx=True, px=500):
            token = server.execute_command("FENCE", "job", value)
            if token is not None:
                input(f"begin {token}\n")
                time.sleep(0.8)
                input("end\n")
            release(["job"], [value])
    except redis.RedisError as error:
        print(error, file=sys.stderr)
    time.sleep(0.1)
