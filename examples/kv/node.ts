/** One node of a sharded key-value service. docs/developers/clustered-service.md starts it, and explains each file. */
import { once } from "node:events"

import { VotersNote } from "@coterie/election"
import { Config, Duration, Effect, Layer } from "effect"

import { balance } from "./balance.ts"
import { cluster } from "./cluster.ts"
import { Cpu } from "./Cpu.ts"
import { http } from "./http.ts"
import { service } from "./service.ts"
import { Store } from "./Store.ts"

const [self = "a", gossipPort = "7001", port = "8001", ...seeds] = process.argv.slice(2)

const main = Effect.gen(function* () {
  const grace = yield* Config.Duration("KV_GRACE").pipe(Config.withDefault(Duration.minutes(1)))
  const note = VotersNote.layer({ name: "settings", file: `settings-${self}.json` })
  const node = Layer.merge(http(Number(port)), balance).pipe(
    Layer.provide(service(grace)),
    Layer.provide([note, Store.layer("kv.db"), Cpu.layer]),
    Layer.provide(cluster(self, Number(gossipPort), seeds))
  )
  const untilSignal = Effect.promise(() => Promise.race([once(process, "SIGTERM"), once(process, "SIGINT")]))
  yield* Effect.provide(untilSignal, node)
})

await Effect.runPromise(main)
