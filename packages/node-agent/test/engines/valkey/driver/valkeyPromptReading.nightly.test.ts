import { requireEngine, startValkeyCluster } from "@coterie/tools-engines"
import { assert, describe, it } from "@effect/vitest"
import { Context, Effect, Layer, Schedule } from "effect"

import { layerValkey, SlotMover } from "../../../../src/engines/valkey/driver/valkey.ts"

const slow = { timeout: 60_000 }

const start = Effect.fnUntraced(function* (countsLoad: "no" | "yes", window: "1 hour" | "200 millis") {
  const { command, primaries } = yield* startValkeyCluster({
    primaries: 1,
    extraConfiguration: () => `cluster-slot-stats-enabled ${countsLoad}`
  })
  const nodes = [new URL(primaries[0].url).host]
  const parts = yield* Layer.build(layerValkey({ nodes, window, acceptKeysOnly: true, timeout: "30 seconds" }))
  const read = Context.get(parts, SlotMover).readPromptly ?? Effect.die("no prompt reading")
  // The server counts a script's commands, so it is busy however slowly this process runs.
  const script = command(primaries[0], "EVAL", "for i = 1, 20000 do redis.call('GET', KEYS[1]) end", "1", "key")
  return { read, keepBusy: Effect.forkScoped(Effect.forever(script)) }
})

describe.skipIf(!requireEngine("valkey", "prompt readings of Valkey").available)("a prompt snapshot", () => {
  it.live(
    "does not wait for the window if no primary counts its load",
    () =>
      Effect.gen(function* () {
        const { read } = yield* start("no", "1 hour")
        assert.lengthOf((yield* read).nodes, 1)
      }),
    slow
  )

  it.live(
    "measures the load of a busy primary",
    () =>
      Effect.gen(function* () {
        const { keepBusy, read } = yield* start("yes", "200 millis")
        const hasLoad = Effect.map(read, ({ shards }) => shards.load.some((amount) => amount > 0))
        assert.isFalse(yield* hasLoad)
        yield* keepBusy
        yield* Effect.repeat(hasLoad, {
          until: (isFound) => isFound,
          schedule: Schedule.spaced("100 millis")
        })
      }),
    slow
  )
})
