-- SPDX-License-Identifier: Apache-2.0
-- wrk's script for bench/gateway_transit.sh: wrk -t1 -s gateway_transit.lua URL TOKEN_FILE BODIES_FILE
-- Posts the lines of BODIES_FILE in rotation. Prints "figure RATE P50_US P99_US", or fails if any request has failed.
local requests, last, worker = {}, 0, nil
failed, first_failure = 0, "" -- global, so that done() can read them from the thread

function setup(thread)
    worker = thread
end

function init(args)
    wrk.headers["X-Vault-Token"] = assert(io.open(args[1])):read("*l")
    for body in io.lines(args[2]) do
        requests[#requests + 1] = wrk.format("POST", nil, nil, body)
    end
end

function request()
    last = last % #requests + 1
    return requests[last]
end

-- wrk itself accepts a redirection, and a batch of signatures has the status 200 even if an item fails.
function response(status, _, body)
    if status < 200 or status > 299 or body:find('"error"', 1, true) then
        failed = failed + 1
        if failed == 1 then
            first_failure = "; the first had the status " .. status
        end
    end
end

function done(summary, latency)
    local errors = summary.errors
    local socket_errors = errors.connect + errors.read + errors.write + errors.timeout
    if socket_errors > 0 or worker:get("failed") > 0 or summary.requests == 0 then
        io.stderr:write(string.format("socket errors: %d; %d of %d answers were errors%s\n", socket_errors,
            worker:get("failed"), summary.requests, worker:get("first_failure")))
        os.exit(1)
    end
    print(string.format("figure %.1f %d %d", summary.requests * 1e6 / summary.duration, latency:percentile(50),
        latency:percentile(99)))
end
