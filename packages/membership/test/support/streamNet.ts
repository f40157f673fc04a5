/** A node as its streams see it, without a cluster around it. */
import { Clock, Effect, FiberSet } from "effect"

import { makeAlarm } from "../../src/platform/alarm.ts"
import { swimProfiles } from "../../src/swim/core/options.ts"
import { startSwim } from "../../src/swim/core/startSwim.ts"
import type { StreamNet } from "../../src/swim/streamNet.ts"
import { makeSwimMemoryNetwork } from "../../src/testing/index.ts"
import { recordOf, sizes } from "../swim/core/swimWorld.ts"
import { sealing } from "./sealing.ts"

/** The node `a`, which does nothing about what its streams tell. */
export const streamNet = Effect.gen(function* () {
  const clock = yield* Clock.Clock
  return {
    state: startSwim({
      options: swimProfiles.lan,
      self: recordOf("a"),
      sizes,
      nowMillis: 0,
      random: () => 0.5
    }),
    trust: sealing().trust,
    transport: yield* (yield* makeSwimMemoryNetwork).endpoint("a"),
    alarm: (ring) => makeAlarm(clock, ring),
    run: yield* FiberSet.makeRuntime(),
    dispatch: () => undefined,
    calls: () => ({ hear: () => undefined, bytesMax: () => 0 }),
    countRefused: () => undefined,
    peerRefused: () => undefined,
    countFault: () => undefined
  } satisfies StreamNet
})

/** What the far end of a stream heard when everything that the node does by itself is done, and then lets it leave. */
export const makeFarEnd = <Heard>(hear: (bytes: Uint8Array) => ReadonlyArray<Heard>) => {
  const heard: Array<Heard> = []
  const leaving: Array<() => void> = []
  return {
    write: (bytes: Uint8Array, sent: () => void = () => undefined): void => {
      heard.push(...hear(bytes))
      leaving.push(sent)
    },
    next: Effect.map(Effect.repeat(Effect.yieldNow, { times: 10 }), () => {
      const parts = heard.splice(0)
      for (const sent of leaving.splice(0)) sent()
      return parts
    })
  }
}

/** So many members that are alive. */
export const entriesOf = (count: number) =>
  Array.from({ length: count }, (_, index) => ({
    record: recordOf(`m${index}`),
    doubt: undefined,
    ageMillis: 0
  }))
