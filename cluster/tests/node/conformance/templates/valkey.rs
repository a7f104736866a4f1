//! Commands and options that are newer than Redis 7.0. Times are absolute, so replies do not depend on a
//! clock.

pub(crate) const TEMPLATES: &str = "
hset @h @fv | hset @h @fv*8 | hsetnx @h @fv | hdel @h @f | hincrby @h @f 2 | hincrbyfloat @h @f 0.5 | hget @h @f | hlen @h | del @h
rename @h @h | copy @h @h replace | hexpireat @h @at fields 2 @f*2 | hpexpireat @h @atms fields 5 @f*5 | hpexpireat @h @atms nx fields 3 @f*3
hpexpireat @h @atms xx fields 3 @f*3 | hpexpireat @h @atms gt fields 3 @f*3 | hexpireat @h @at xx lt fields 3 @f*3 | hexpire @h 0 lt fields 1 @f
hexpireat @h @at nx gt fields 1 @f | hpexpire @h 0 fields @n @f | hpersist @h fields 3 @f*3 | hexpiretime @h fields 3 @f*3
hpexpiretime @h fields 9 @f*9 | hgetdel @h fields 2 @f*2 | hgetex @h fields 2 @f*2 | hgetex @h persist fields 2 @f*2
hgetex @h exat @at fields 2 @f*2 | hgetex @h pxat @atms fields 3 @f*3 | hgetex @h pxat @atms persist fields 1 @f | hsetex @h fields 2 @fv*2
hsetex @h pxat @atms fields 4 @fv*4 | hsetex @h keepttl fields 3 @fv*3 | hsetex @h fnx exat @at fields 2 @fv*2 | hsetex @h fxx fields 1 @fv
hsetex @h nx pxat @atms fields 1 @fv | hsetex @h xx fxx keepttl fields 1 @fv | hsetex @h fnx fxx fields 1 @fv | hsetex @h fields @n @fv
msetex 2 @k @w @k @w | msetex 2 @k @w @k @w nx | msetex 2 @k @w @k @w xx keepttl | msetex 2 @k @w @k @w pxat 4000000000000 | msetex @n @k @w
msetex 1 @k @w exat 4100000000 xx | msetex 1 @k @w ex 0 | msetex 1 @k @w keepttl ex 5 | del @k @k | get @k | pexpiretime @k | bitcount @k -2
geoadd @places @place*30 | geosearch @places bypolygon 3 @point*3 withdist | geosearch @places bypolygon 6 @point*6 asc count 5
geosearchstore @places @places bypolygon 4 @point*4 | geosearch @places bypolygon @n @point*3 | geosearch @places frommember m1 asc bypolygon
";
