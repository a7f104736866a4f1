//! Geo commands. All points are within Europe, because Redis misses some points when searching large areas
//! near the poles.

pub(crate) const TEMPLATES: &str = "
geoadd @places @place | geoadd @places @place*3 | geoadd @places @place*40 | geoadd @places @place*150 | geoadd @places nx @place*2
geoadd @places xx ch @place*2 | geoadd @places nx xx @place | geoadd @places 181 0 m | geoadd @places 0 -86 m | geoadd @places x 0 m
geopos @places @m @m | geopos @places | geohash @places @m @m | geodist @places @m @m | geodist @places @m @m km | geodist @places @m @m ft
geodist @places @m @m yd | geosearch @places frommember @m byradius @far | geosearch @places fromlonlat @point byradius @far asc withdist
geosearch @places fromlonlat @point bybox 700 @far withcoord withhash | geosearch @places frommember @m bybox 500 300 mi desc withdist
geosearch @places fromlonlat @point byradius @far count @n any | geosearch @places byradius @far frommember @m count 3 desc
geosearch @places fromlonlat @point byradius @far any | geosearch @places frommember @m fromlonlat @point byradius @far
geosearch @places frommember @m byradius @far bybox 1 1 m | geosearch @places frommember @m asc asc asc | geosearch @places byradius @far asc asc
geosearch @places frommember @m byradius @far storedist | geosearchstore @places @places fromlonlat @point byradius @far
geosearchstore distances @places frommember @m bybox 900 @far storedist count 20 | geosearchstore @places @places frommember @m byradius @far withdist
georadius @places @point @far | georadius @places @point @far withdist withcoord withhash count @n | georadius @places @point @far store @places
georadius @places @point @far storedist distances | georadius @places @point @far store @places withhash | georadius_ro @places @point @far desc
georadius_ro @places @point @far store @places | georadiusbymember @places @m @far withdist | georadiusbymember @places @m @far store @places
georadiusbymember_ro @places @m @far count 2 withcoord | zrange distances 0 -1 withscores | zrem @places @m | del @places
";
