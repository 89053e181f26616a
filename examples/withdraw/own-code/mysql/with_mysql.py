import os
from contextlib import suppress

import pymysql
import redis

db = pymysql.connect(
    host=os.environ["MYSQL_HOST"], port=int(os.environ["MYSQL_TCP_PORT"]), database="test",
    user=os.environ["MYSQL_USER"], password=os.environ["MYSQL_PWD"])
coordd = redis.Redis(host="127.0.0.1", port=7379)

lock = coordd.lock("wallet:1", timeout=30)
lock.acquire()
failure = "refused:"
try:
    token = coordd.execute_command("FENCE", lock.name, lock.local.token)
    with db.cursor() as cursor:
        cursor.execute("CALL coordd_fence(%s, %s)", [lock.name, token])  # the guard
        cursor.execute("SELECT balance FROM accounts WHERE id = 1")
        cursor.execute("UPDATE accounts SET balance = %s WHERE id = 1", [cursor.fetchone()[0] - 10])
    failure = "unknown:"
    db.commit()
    print("withdrew 10 with token", token)
except pymysql.Error as error:
    print(failure, error.args[0] % 65536)  # 50001 if stale; PyMySQL reports it as negative
    raise
finally:
    with suppress(pymysql.Error):
        db.rollback()  # no effect after a commit; a pooled connection must end its transaction
    db.close()
    with suppress(redis.RedisError):
        lock.release()
