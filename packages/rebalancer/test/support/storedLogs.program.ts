/** One process of `storedLogs.ts` on PostgreSQL or SQLite. It prints each of its calls, until SIGUSR2. */
// @effect-diagnostics missingEffectContext:off
import { PgClient } from "@effect/sql-pg"
import { SqliteClient } from "@effect/sql-sqlite-node"
import { Effect, Layer, Logger, Random, Redacted } from "effect"
import { SqlClient } from "effect/sql"

import { EntityStore } from "../../src/index.ts"
import { ShardCluster } from "../../src/ShardCluster.ts"
import { drawCall, logsLayer } from "./storedLogs.ts"

const [url = "", seed = ""] = process.argv.slice(2)
const filename = /^sqlite:(.*)/.exec(url)?.[1]

// All processes of a machine share this clock.
const now = () => Number(process.hrtime.bigint() / 1000n)

let isOver = false
process.on("SIGUSR2", () => (isOver = true))

// On SQLite, a transaction holds up all others.
const momentMillis = filename === undefined ? 30 : 1

/** A third of the updates are part of a transaction that goes on for a moment. */
const sometimesInTransaction = (update) =>
  SqlClient.SqlClient.use((sql) =>
    Effect.flatMap(Random.next, (drawn) =>
      drawn < 1 / 3 ? Effect.orDie(sql.withTransaction(Effect.tap(update, Effect.sleep(momentMillis)))) : update
    )
  )

const print = (value: unknown) => process.stdout.write(`${JSON.stringify(value)}\n`)

let calls = 0
const call = Effect.suspend(() => drawCall(`${process.pid} ${++calls}`, now)).pipe(
  Effect.map((record) => print(record)),
  Effect.delay(40),
  Effect.repeat({ until: () => isOver })
)

const cluster = ShardCluster.layer({ name: "logs", store: url, host: "127.0.0.1", lease: "3 seconds" })
const layer = logsLayer(sometimesInTransaction).pipe(
  Layer.provide([cluster, EntityStore.layerSql]),
  Layer.provide(filename === undefined ? PgClient.layer({ url: Redacted.make(url) }) : SqliteClient.layer({ filename }))
)

const main = Effect.replicateEffect(call, 6, { concurrency: 6 }).pipe(
  Effect.andThen(Effect.sync(() => print("over"))),
  Effect.andThen(Effect.never),
  Effect.provide(Layer.provideMerge(layer, Logger.layer([]))),
  Random.withSeed(seed)
)

await Effect.runPromise(main)
