/** The script of `coterie rebalance --commands`, run against real servers of each kind of migration. */
import { execFile } from "node:child_process"
import { delimiter, dirname } from "node:path"
import { promisify } from "node:util"

import {
  locateCompanion,
  requireEngine,
  startRedis8Cluster,
  startRedisCluster,
  startValkeyCluster
} from "@coterie/tools-engines"
import { assert, it } from "@effect/vitest"
import { Effect } from "effect"
import { Redis } from "ioredis"

import { agentConfig, run, startAgent } from "./AgentProcess.ts"
import { addressOf } from "./ValkeyFleet.ts"

const makes = [
  { engine: "redis", client: "redis-cli", start: startRedisCluster },
  { engine: "redis8", client: "redis-cli", start: startRedis8Cluster },
  { engine: "valkey", client: "valkey-cli", start: startValkeyCluster }
]

/** Keys with every byte that a shell, `sed` or the client's quoting could trip over. */
const fill = String.raw`for i=1,36000 do redis.pcall('set', i..' \0\n\255"\',\\ $x",', i) end`

for (const { client, engine, start } of makes) {
  it.live.skipIf(!requireEngine(engine, "moving slots by hand").available)(
    `${engine}: the script moves the slots that its plan names, and reaches the balance that it promises`,
    () =>
      Effect.gen(function* () {
        const { command, primaries } = yield* start({
          password: "secret",
          extraConfiguration: () => (engine === "redis" ? "" : "cluster-slot-stats-enabled yes")
        })
        const [full] = primaries
        yield* command(full, "EVAL", fill, "0")
        const keys = Number(yield* command(full, "DBSIZE"))
        const subscriber = yield* Effect.acquireRelease(
          Effect.sync(() => new Redis(full.url, { password: "secret" })),
          (open) => Effect.sync(() => open.disconnect())
        )
        // Slots 866 and 3300. Two thirds of this primary's slots must leave, in runs.
        for (const channel of ["hello", "b"]) yield* Effect.promise(() => subscriber.ssubscribe(channel))
        const backend = `backend: { kind: valkey, url: "valkey://${addressOf(full)}", password: secret }\n`
        const agent = yield* Effect.promise(() => startAgent(agentConfig("n1", backend)))
        const { stderr, stdout: script } = yield* Effect.promise(() =>
          run(["rebalance", "--commands", "--endpoint", agent.url])
        )
        assert.match(script, /^# note: the plan moves \d shard channels? with subscribers/m, stderr)

        const PATH = [dirname(locateCompanion(engine, client) ?? "/"), process.env["PATH"]].join(delimiter)
        const env = { PATH, REDISCLI_AUTH: "secret", MIGRATE_AUTH: "AUTH secret" }
        yield* Effect.promise(() => promisify(execFile)("/bin/sh", ["-c", script], { env }))

        const slots = new Map(primaries.map((node, index) => [addressOf(node), index === 1 ? 5462 : 5461]))
        for (const [, from, to, count] of script.matchAll(/^# (\S+:\d+) +(\S+:\d+) +(\d+) /gm))
          slots.set(from, slots.get(from) - Number(count)).set(to, slots.get(to) + Number(count))
        for (const node of primaries) {
          const own = /myself.* connected(.*)/.exec(String(yield* command(node, "CLUSTER", "NODES")))[1]
          const ranges = [...own.matchAll(/ (\d+)(?:-(\d+))?/g)]
          const owned = ranges.reduce((sum, [, first, last = first]) => sum + Number(last) - Number(first) + 1, 0)
          assert.deepStrictEqual([owned, own.includes("[")], [slots.get(addressOf(node)), false])
        }
        const after = (yield* Effect.forEach(primaries, (node) => command(node, "DBSIZE"))).map(Number)
        assert.strictEqual(after[0] + after[1] + after[2], keys)
        const promised = Number(/^# keys +\d+ % +(\d+) %/m.exec(script)[1])
        assert.isBelow(promised, 115)
        assert.approximately((300 * Math.max(...after)) / keys, promised, 4)
      }).pipe(Effect.scoped),
    180_000
  )
}
