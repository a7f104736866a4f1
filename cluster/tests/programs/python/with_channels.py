"""Django Channels: a message to a group reaches its members in two layers. Variants: `core`, `pubsub`."""

import asyncio

from channels_redis.core import RedisChannelLayer
from channels_redis.pubsub import RedisPubSubChannelLayer
from common import PATIENCE_SECONDS, URL, VARIANT, finish
from redis.asyncio import Redis

Layer = {"core": RedisChannelLayer, "pubsub": RedisPubSubChannelLayer}[VARIANT]


async def main():
    here, there = Layer(hosts=[URL]), Layer(hosts=[URL])
    ada, bob = await here.new_channel(), await there.new_channel()
    await here.group_add("chat", ada)
    await there.group_add("chat", bob)
    # The layer does not wait for subscription confirmations.
    while VARIANT == "pubsub" and (await Redis.from_url(URL).pubsub_numsub("asgi__group__chat"))[0][1] < 2:
        await asyncio.sleep(0.05)
    hello, private = {"type": "chat", "text": "ü€😀"}, {"type": "chat", "bytes": b"\0\xff"}
    await here.group_send("chat", hello)
    assert [await here.receive(ada), await there.receive(bob)] == [hello, hello]
    await there.group_discard("chat", bob)
    await here.group_send("chat", hello)
    await here.send(bob, private)
    assert [await here.receive(ada), await there.receive(bob)] == [hello, private]
    await here.flush()
    await there.flush()


asyncio.run(asyncio.wait_for(main(), PATIENCE_SECONDS))
finish()
