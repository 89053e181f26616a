"""Lets redis-py's own tests clean up after themselves on coordd, which refuses FLUSHDB and FLUSHALL.

This pytest plugin makes both delete the keys one by one instead."""

import redis
import redis.asyncio


def flush(client, **_):
    for name in list(client.scan_iter()):
        client.delete(name)


async def flush_async(client, **_):
    async for name in client.scan_iter():
        await client.delete(name)


redis.Redis.flushdb = redis.Redis.flushall = flush
redis.asyncio.Redis.flushdb = redis.asyncio.Redis.flushall = flush_async
