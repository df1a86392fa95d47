-- For wrk: adds 1 to one of 1,000 entities. An argument is the prefix of a new idempotency key for each request.
-- Prints the successful requests per second, the median latency in microseconds, and the number of failures.
local key_prefix, sent = nil, 0

function init(arguments)
  key_prefix = arguments[1]
end

function request()
  sent = sent + 1
  local headers = {["Content-Type"] = "application/json"}
  headers["Idempotency-Key"] = key_prefix and string.format("%s-%030d", key_prefix, sent)
  return wrk.format("POST", "/counters/" .. math.random(1000) .. "/add", headers, '{"amount":1}')
end

function done(summary, latency)
  local errors = summary.errors
  print(string.format("result %d %d %d", (summary.requests - errors.status) * 1e6 / summary.duration,
                      latency:percentile(50), errors.status + errors.connect + errors.read + errors.timeout))
end
