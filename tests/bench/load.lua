-- wrk's part of the benchmarks: writes of 64-byte values to 1,000 keys (argument "writes"), or each to a key of its own ("keys").
-- Prints one line of JSON for the caller.
local what, run
local count = 0
local value = string.rep("v", 64)

local requests = {}
function init(args)
    what, run = args[1], args[2]
    for i = 0, 999 do
        requests[i] = wrk.format("PUT", string.format("/kv/k0000-%06d", i), nil, value)
    end
end

function request()
    count = count + 1
    if what == "keys" then
        return wrk.format("PUT", string.format("/kv/k%s-%09d", run, count), nil, value)
    end
    return requests[count % 1000]
end

function done(summary, latency, _)
    local errors = summary.errors.connect + summary.errors.read + summary.errors.write + summary.errors.status +
        summary.errors.timeout
    io.write(string.format('{"per_second":%.1f,"p50_ms":%.3f,"p99_ms":%.3f,"errors":%d}\n',
        summary.requests / (summary.duration / 1e6), latency:percentile(50) / 1e3, latency:percentile(99) / 1e3, errors))
end
