/** Two processes on one machine contend for one piece of work, with their default timing. One of them is killed. */
import { startPostgres } from "@coterie/tools-engines"
import { Effect, Exit, Fiber, Scope } from "effect"

import { forkProgram } from "../../harness/forkProgram.ts"
import type { Feature, Sample } from "../Comparison.ts"
import type { Contender } from "../contenderProcess.ts"
import { timeOnce } from "../timing.ts"

const ours = ["async: `lead`", "Effect: `LeaseElection`", "async: `runShards`", "Effect: `ShardKind`"] as const
const peer = "PostgreSQL's advisory lock"

/** A younger leader may have died of its work, so its lease would be waited out. */
const settleMillis = 11_500

let pairsMade = 0

/** Waits until one process has the work. Returns an effect that kills it, and times the other's takeover. */
const startPair = Effect.fnUntraced(function* (through: Contender["through"], store: string) {
  const name = `pair-${pairsMade++}`
  const scope = yield* Scope.fork(yield* Effect.scope)
  const start = Effect.fnUntraced(function* (self: string) {
    const settings: Contender = { through, store, name, self }
    const { ask, child } = yield* forkProgram(new URL("../contenderProcess.ts", import.meta.url), settings)
    return { child, works: Fiber.join(yield* Effect.forkScoped(ask({}))) }
  }, Scope.provide(scope))
  const first = yield* start("a")
  yield* first.works
  const second = yield* start("b")
  const kill = Effect.sync(() => first.child.kill("SIGKILL"))
  return Effect.ensuring(timeOnce(Effect.andThen(kill, second.works)), Scope.close(scope, Exit.void))
})

export const feature: Feature = Effect.gen(function* () {
  const { url } = yield* startPostgres()
  const scope = yield* Effect.scope
  const ready = new Map<Contender["through"], Effect.Effect<number>>()
  // The pairs of one round share the wait, and no process starts during a sample.
  const startRound = Effect.forEach(
    [...ours, peer] as const,
    (through) => Effect.map(startPair(through, url), (crash) => ready.set(through, crash)),
    { concurrency: "unbounded" }
  ).pipe(Effect.andThen(Effect.sleep(settleMillis)), Scope.provide(scope))
  const crash = (through: Contender["through"]): Sample =>
    Effect.fnUntraced(function* () {
      if (!ready.has(through)) yield* startRound
      const sample = yield* Effect.fromNullishOr(ready.get(through))
      ready.delete(through)
      return yield* sample
    })
  return {
    takeover: {
      task: "time until another process has the work after `kill -9`",
      ours: Object.fromEntries(ours.map((through) => [through, crash(through)])),
      peer: { name: peer, sample: crash(peer) }
    }
  }
})
