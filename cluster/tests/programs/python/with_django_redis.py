"""django-redis on database 1, as its guide has it. Variants: `cache`, `locks`."""

from concurrent.futures import ThreadPoolExecutor

from common import URL, VARIANT, finish
from django.conf import settings
from django.core.cache import cache

settings.configure(CACHES={"default": {"BACKEND": "django_redis.cache.RedisCache", "LOCATION": f"{URL}/1"}})


def count(_):
    with cache.lock("counter:lock", timeout=600, sleep=0.005):
        cache.set("counter", cache.get("counter", 0) + 1)


if VARIANT == "locks":
    with ThreadPoolExecutor(4) as threads:
        list(threads.map(count, range(40)))
    assert cache.get("counter") == 40
    assert not cache.has_key("counter:lock")
else:
    cache.set_many({"page:1": {"title": "ü€😀"}, "page:2": [1, 2], "visits": 1}, timeout=600)
    assert cache.get_many(["page:1", "page:3"]) == {"page:1": {"title": "ü€😀"}}
    assert not cache.add("visits", 9)
    assert cache.incr("visits", 41) == 42
    assert 0 < cache.ttl("visits") <= 600
    assert cache.delete_pattern("page:*") == 2
    assert cache.keys("*") == ["visits"]
    cache.clear()
    assert cache.get("visits") is None
finish()
