import { makeSwimMemoryNetwork } from "@coterie/membership/testing"
import { Effect, Exit, Layer, Schedule, Scope } from "effect"

import { configFrom } from "./AgentConfig.ts"
import { type AgentParts, builtInAgent } from "./builtInAgent.ts"
import { temporaryFolder } from "./temporaryFolder.ts"

type Blocks = Parameters<typeof configFrom>[0]

/** Starts agents `n1` to `n9` of one network in memory, each of which has the addresses of n1 and n2 as seeds. */
export const makeSwimFleet = Effect.gen(function* () {
  const network = yield* makeSwimMemoryNetwork
  const stateFolder = yield* temporaryFolder
  return Effect.fnUntraced(function* (
    id: string,
    { membership, ...sections }: Blocks,
    parts: Omit<AgentParts, "config"> = {}
  ) {
    const config = yield* configFrom({
      cluster: "test",
      node: { id, stateFolder },
      api: { ops: "127.0.0.1:0" },
      peer: { listen: "127.0.0.1:0" },
      membership: { seeds: ["127.0.0.1:1", "127.0.0.1:2"], ...membership },
      ...sections
    })
    const swimTransport = network.layer(`127.0.0.1:${id.slice(1)}`)
    return yield* Layer.build(builtInAgent({ config, swimTransport, ...parts }))
  })
})

/** Has agents stop at the same time at the end of the test: each says goodbye for a second. */
export const stopTogether = Effect.map(
  Effect.acquireRelease(Scope.make("parallel"), (all) => Scope.close(all, Exit.void)),
  (all) =>
    <A, E>(start: Effect.Effect<A, E, Scope.Scope>) =>
      Effect.flatMap(Scope.fork(all), (own) => Effect.provideService(start, Scope.Scope, own))
)

/** Polls cost processor time even when time is virtual, so they get rarer as the wait grows long. */
const polls = Schedule.min([Schedule.exponential("10 millis", 1.5), Schedule.spaced("200 millis")])

/** Polls until the value satisfies the condition; the test's own timeout ends it otherwise. */
export const eventually = <A, E>(poll: Effect.Effect<A, E>, satisfies: (value: A) => boolean) =>
  Effect.repeat(poll, { schedule: polls, until: satisfies })
