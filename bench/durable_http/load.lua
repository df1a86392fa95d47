-- For wrk, with the arguments PATH ENTITIES BODY [KEY-PREFIX]. The %d in PATH becomes one of ENTITIES numbers, or a new
-- number if ENTITIES is 0. A %d in BODY becomes one of 16 numbers. With a prefix, each request has a new idempotency key.
-- The word SET in PATH becomes one of the 19 sets that the service hosts with IDLE_SETS=19.
local path, entities, body, key_prefix
local sent = 0

function init(arguments)
  path, entities, body, key_prefix = arguments[1], tonumber(arguments[2]), arguments[3], arguments[4]
end

function request()
  sent = sent + 1
  local headers = {["Content-Type"] = "application/json", ["Prefer"] = wrk.headers["Prefer"]}
  headers["Idempotency-Key"] = key_prefix and string.format("%s-%016d", key_prefix, sent)
  local number = entities > 0 and math.random(entities) or sent
  local target = path:format(number):gsub("SET", "idle" .. number % 19 + 1)
  return wrk.format("POST", target, headers, body:format(sent % 16))
end

function done(summary, latency)
  local errors = summary.errors
  print(string.format("result %d %d %d %d", summary.requests, summary.duration, latency:percentile(50),
                      errors.status + errors.connect + errors.read + errors.timeout))
end
