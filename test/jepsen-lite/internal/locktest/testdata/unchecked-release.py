# The mistake: the release deletes the key without comparing its value.
import os, sys, time, uuid
import redis

host, port = os.environ["LOCK_SERVERS"].split(":")
server = redis.Redis(host, int(port), socket_timeout=1)

while True:
    try:
        value = uuid.uuid4().hex
        if server.set("job", value, nx=True, px=2000):
            token = server.execute_command("FENCE", "job", value)
            if token is not None:
                input(f"begin {token}\n")
                time.sleep(0.1)
                input("end\n")
            server.delete("job")
    except redis.RedisError as error:
        print(error, file=sys.stderr)
    time.sleep(0.1)
