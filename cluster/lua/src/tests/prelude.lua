-- The start of every random program. `emit` records values in the program's result.
local log = {}
local function show(value, depth)
  local kind = type(value)
  if kind == 'number' then return value ~= value and 'nan' or ('%.17g'):format(value) end
  if kind == 'string' then return '"' .. value .. '"' end
  if kind == 'boolean' then return tostring(value) end
  if kind ~= 'table' or depth == 0 then return kind end
  local entries = {}
  for key, item in pairs(value) do entries[#entries + 1] = show(key, 0) .. '=' .. show(item, depth - 1) end
  table.sort(entries)
  return '{' .. table.concat(entries, ',') .. '}'
end
local function emit(...)
  for i = 1, select('#', ...) do log[#log + 1] = show(select(i, ...), 2) end
  log[#log + 1] = ';'
  return ...
end
-- Drops the message from the results of `pcall`, because the wording may differ.
local function quiet(ok, ...) if ok then return ... end return 'failed' end
local function id(...) return ... end
local function finite(x) return x > -1e18 and x < 1e18 and x or 7 end
local meta = {}
for event in ('add sub mul div mod pow concat eq lt le index newindex call'):gmatch('%a+') do
  meta['__' .. event] = function(x, y) emit(event, x, y) return #log % 3 > 0 and #log end
end
local o, p = setmetatable({1}, meta), setmetatable({2}, meta)
local a, b, c, m, n, s, list, t, f, later = 5, nil, false, 3, -2.5, 'a b1', {3, 1, 2}, {x = 1}, id, {}
