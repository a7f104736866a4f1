//! Templates for consumer group commands. Apart from any time values that they contain, the replies do not
//! depend on the clock.

pub(crate) const TEMPLATES: &str = "
xadd @j @new u v | xadd @j @new u v | xadd @j @new u v @f v | xadd @j @new u v | xadd @j @new u v | xadd @j maxlen 12 @new u v
xdel @j @old | xtrim @j minid @old | xgroup create @j @gr 0 mkstream | xgroup create @j @gr $ | xgroup create @j @gr @old entriesread @n
xgroup create @j @gr @r mkstream entriesread -1 | xgroup setid @j @gr @old | xgroup setid @j @gr @r entriesread @c | xgroup setid @j @gr $ mkstream
xgroup destroy @j g1 | xgroup createconsumer @j @gr @co | xgroup delconsumer @j @gr @co | xgroup nosuch @j | xgroup create list g 0
xreadgroup group @gr @co streams @j > | xreadgroup group @gr @co count @n streams @j > | xreadgroup group @gr @co count 2 streams @j @j > >
xreadgroup group @gr @co noack count 1 streams @j > | xreadgroup group @gr @co streams @j 0 | xreadgroup group @gr @co count @i streams @j @j @old >
xreadgroup group @gr @co block 1 streams @j > | xreadgroup group @gr @co streams @j $ | xreadgroup group @gr @co streams @j list > >
xreadgroup count 1 noack noack streams @j > | xack @j @gr @old | xack @j @gr @old @old @r | xack list g 1
xpending @j @gr | xpending @j @gr - + 100 | xpending @j @gr @r @r @i | xpending @j @gr @old + @n @co | xpending @j @gr idle 500000 - + 9
xclaim @j @gr @co 0 @old @old @old | xclaim @j @gr @co 500000 @old @old justid | xclaim @j @gr @co 0 @old @old force idle 900000
xclaim @j @gr @co 0 @old time 1000 retrycount @c force justid lastid @old | xclaim @j @gr @co 500000 @old @old force | xclaim @j @gr @co 0 @old idle
xautoclaim @j @gr @co 0 - count @n | xautoclaim @j @gr @co 500000 @old | xautoclaim @j @gr @co 0 @r justid | xautoclaim @j @gr @co 500000 0 count 1
xinfo groups @j | xinfo groups @j | xinfo consumers @j @gr | xinfo stream @j | xinfo stream @j full count @c | xinfo stream @j full count 0
";
