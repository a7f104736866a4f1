"""arq: a result, a deferred job, a retry, and a duplicate."""

import asyncio

from arq import Retry, create_pool
from arq.connections import RedisSettings
from common import HOST, PATIENCE_SECONDS, PORT, finish, running


async def add(_context, a, b):
    return a + b


async def flaky(context):
    if context["job_try"] == 1:
        raise Retry(defer=0.1)
    return context["job_try"]


class Settings:
    functions = [add, flaky]
    redis_settings = RedisSettings(HOST, PORT, conn_timeout=PATIENCE_SECONDS)


async def main():
    pool = await create_pool(Settings.redis_settings)
    jobs = [
        await pool.enqueue_job("add", 40, 2, _job_id="once"),
        await pool.enqueue_job("add", 1, 2, _defer_by=0.3),
        await pool.enqueue_job("flaky"),
    ]
    assert await pool.enqueue_job("add", 0, 0, _job_id="once") is None
    assert [await job.result(PATIENCE_SECONDS) for job in jobs] == [42, 3, 2]


if __name__ == "__main__":
    with running("arq with_arq.Settings"):
        asyncio.run(main())
    finish()
