/** ioredis and redis-py with their defaults, each in a process of its own. They find the primary through the Sentinels. */
import { createRequire } from "node:module"

import { locatePython } from "@coterie/tools-engines"

import { longestGap } from "../harness/latencies.ts"

// Each adds numbers to the set of its name, 5 ms apart, and prints every acknowledged number with the time in ms.
const ioredis = `
const Redis = require(${JSON.stringify(createRequire(import.meta.url).resolve("ioredis"))})
const sentinels = process.argv.slice(1).map((port) => ({ host: "127.0.0.1", port: Number(port) }))
const client = new Redis({ name: "main", sentinels }).on("error", () => {})
const write = (value) =>
  client
    .sadd("ioredis", value)
    .then(() => console.log(value + " " + Math.round(performance.now())), () => {})
    .then(() => setTimeout(write, 5, value + 1))
write(0)`

const redisPy = `
import itertools, sys, time, redis
client = redis.Sentinel([("127.0.0.1", int(port)) for port in sys.argv[1:]]).master_for("main")
for value in itertools.count():
    try:
        client.sadd("redis-py", value)
        print(value, round(time.monotonic() * 1000), flush=True)
    except redis.RedisError:
        pass
    time.sleep(0.005)`

/** The command of each client by its name. The ports of the Sentinels follow it. */
export const sentinelClients = (): ReadonlyMap<string, readonly [string, ...ReadonlyArray<string>]> => {
  const python = locatePython("redis")
  if (python === undefined) throw new Error("redis-py is missing; run npm run engines:install")
  return new Map([
    ["ioredis", [process.execPath, "-e", ioredis]],
    ["redis-py", [python, "-c", redisPy]]
  ])
}

/** The acknowledged numbers in a client's output, and the longest time between two of them. */
export const writesIn = (printed: string) => {
  const lines = [...printed.matchAll(/^(\d+) (\d+)\n/gm)]
  return {
    values: lines.map(([, value = ""]) => value),
    pauseMillis: longestGap(lines.map((line) => Number(line[2])))
  }
}
