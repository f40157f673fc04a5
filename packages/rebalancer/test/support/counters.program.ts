/**
 * A process that keeps a counter in each shard, in PostgreSQL. The test steers it by messages, and can make `open` and
 * `catchUp` fail or hang.
 */
import { setTimeout as sleep } from "node:timers/promises"

import { Pool } from "pg"

import { type OwnedShardWithState, type ReadOptions, runShards } from "../../src/runShards.ts"

const { faults, ...options } = JSON.parse(process.argv[2] ?? "") as { store: string; faults?: Faults }

/** What a step does instead of its work. A held one goes on when the fault is lifted; one that hangs never does. */
export type Faults = Partial<Record<"open" | "catchUp", "fails" | "hangs" | "held">>

let current: Faults = faults ?? {}
const seen = { opens: 0, closes: 0, owned: [] as Array<number>, warnings: [] as Array<string> }
const warn = (fields: object, message: string) => void seen.warnings.push(`${message} ${JSON.stringify(fields)}`)

const obey = async (step: keyof Faults) => {
  if (current[step] === "fails") throw new Error(`${step} is broken`)
  if (current[step] === "hangs") await new Promise(() => {})
  while (current[step] === "held") await sleep(20, undefined, { ref: false })
}

const db = new Pool({ connectionString: options.store, allowExitOnIdle: true }).on("error", () => {})

const counters = await runShards({
  name: "counters",
  shards: 6,
  host: "127.0.0.1",
  ...options,
  logger: { info: () => {}, warn, error: warn },
  state: {
    open: async () => {
      seen.opens++
      await obey("open")
      return { count: 0 }
    },
    catchUp: async (state, shard) => {
      await obey("catchUp")
      const { rows } = await db.query<{ count: number }>("SELECT count FROM counters WHERE shard = $1", [shard])
      return (state.count = rows[0]?.count ?? 0)
    },
    fence: (shard, token) => db.query("UPDATE counters SET token = $2 WHERE shard = $1 AND token < $2", [shard, token]),
    read: ({ count }) => count,
    close: () => seen.closes++
  },
  run: (shard, { answer, catchUp, signal, state, token }: OwnedShardWithState<{ count: number }>) => {
    seen.owned.push(shard)
    signal.addEventListener("abort", () => seen.owned.splice(seen.owned.indexOf(shard), 1))
    // It writes what it has in memory plus 1, so an owner with an old state loses a step.
    answer(async () => {
      const values = [shard, token, state.count + 1]
      const { rowCount } = await db.query("UPDATE counters SET count = $3 WHERE shard = $1 AND token = $2", values)
      if (rowCount === 0) throw new Error("fenced off")
      return catchUp()
    })
  }
})

const commands = {
  ready: () => counters.ready(),
  drain: () => counters.drain(),
  raise: (key: string, timeout = 30_000) => counters.call(key, null, { timeout }),
  read: (key: string, options: ReadOptions) => counters.read(key, null, options),
  fault: (faults: Faults) => void (current = faults),
  seen: () => seen,
  metrics: () => counters.metrics()
}

/** What the test can ask. */
export type Commands = typeof commands

process.on("message", ({ args, id, name }: { id: number; name: keyof Commands; args: [] }) => {
  void (async () => (commands[name] as () => unknown)(...args))().then(
    (value) => process.send?.({ id, value }),
    (error: Error & { code?: string }) => process.send?.({ id, error: `${error.code}: ${error.message}` })
  )
})
process.send?.({ id: 0 })
