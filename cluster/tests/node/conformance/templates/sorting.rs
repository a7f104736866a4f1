//! Templates for SORT. They use separate keys, because SORT changes a sorted set's encoding in Redis.
//!
//! ALPHA is used only with STORE, since Redis otherwise sorts by locale. Out-of-range numbers are avoided,
//! because after encountering one, Redis 7.0 also fails to sort valid numbers.

pub(crate) const TEMPLATES: &str = "
rpush list 2 -1 | rpush list 0 1 10 | rpush list 1.5 1e1 -inf 0x10 | sadd set 1 2 -1 | sadd set 0 2.5 | zadd zset 3 1 1 2 | zadd zset 2 0 0 -1 5 2
rpush words @m @m | del list set | del zset words out | mset w_1 7 w_2 -0.5 | mset w_1 -3 w_0 7 | set w_-1 @m | del w_-1 w_2
hset h_0 f 4 | hset h_1 f @m | hset h_1 f -2 | lrange out 0 -1
sort list | sort set desc limit @i @i | sort words | sort_ro zset limit @i @i get # get w_* | sort_ro zset by nosort desc limit @i @n
sort list by nosort limit @i @i get h_*->f | sort list by w_* desc | sort set by h_*->f store out | sort zset by nosort store out
sort set alpha store out | sort words alpha desc limit @i @i store out | sort out alpha get w_* store out | sort w_1
";
