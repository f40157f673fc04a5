/** Has each replica's engine compact its log or history before that stops the replica or its neighbours. */
import { Membership, monotonicMillis, type NodeId, PeerCall, PeerCalls } from "@coterie/membership"
import { makeSteadyCache } from "@coterie/membership/internal/monotonicCache"
import { Effect, FiberMap, Schedule, Schema } from "effect"

import { toSentence } from "../../hosting/replicaFailure.ts"
import type { Uncompacted } from "./core/rules.ts"
import type { Hosted, HostedReplicas } from "./hostedReplicas.ts"
import { diskOf } from "./measure.ts"
import { isAlive } from "./processes.ts"
import type { HostParts } from "./replicaHome.ts"

/** An engine refuses for a moment while it starts, elects or changes its members. */
const failingMillisMin = 15_000

/** After a burst of writes, the polls stay frequent for this long. */
const alertMillis = 5000

/** Runs until the scope closes. Returns a function that lists the replicas whose compaction keeps failing. */
export const compactReplicas = Effect.fnUntraced(function* (
  { disk, engine, keys }: HostParts,
  replicas: HostedReplicas
) {
  const loops = yield* FiberMap.make<Hosted>()
  const failures = new WeakMap<Hosted, { readonly why: string; readonly since: number; readonly at: number }>()
  const { get: space } = yield* makeSteadyCache(diskOf(keys.directory), "400 millis")
  const warningsOf = yield* logWarnings
  const followProcess = Effect.fnUntraced(
    function* (one: Hosted) {
      const { home } = one
      const { process } = home.record()
      if (engine.compactor === undefined || !(yield* isAlive(process))) return void failures.delete(one)
      const compact = yield* engine.compactor(home.record(), home.pathOf("data"))
      let alertUntil = 0
      while (replicas.find(home.record()) === one && home.record().process?.pid === process?.pid && disk.wasOpen()) {
        const { group, tenancy } = home.record()
        const room = { maxBytes: tenancy?.maxBytes, freeBytes: (yield* space).freeBytes, ...(yield* warningsOf(group)) }
        if (yield* compact(room)) alertUntil = (yield* monotonicMillis) + alertMillis
        failures.delete(one)
        yield* Effect.sleep((yield* monotonicMillis) < alertUntil ? 100 : 500)
      }
    },
    Effect.scoped,
    toSentence
  )
  const noteFailure = Effect.fnUntraced(function* (one: Hosted, why: string) {
    const at = yield* monotonicMillis
    failures.set(one, { why, since: failures.get(one)?.since ?? at, at })
    yield* Effect.sleep("1 second")
  })
  const startLoops = Effect.gen(function* () {
    if (!disk.wasOpen() || disk.hangs()) return
    for (const one of replicas.all())
      if (!one.home.record().isFounding && !FiberMap.hasUnsafe(loops, one))
        yield* FiberMap.run(loops, one, followProcess(one).pipe(Effect.catch((why) => noteFailure(one, why))))
  })
  if (engine.compactor !== undefined) yield* Effect.forkScoped(Effect.repeat(startLoops, Schedule.spaced("1 second")))
  return (): ReadonlyArray<Uncompacted> =>
    replicas.all().flatMap((one) => {
      const failure = failures.get(one)
      const isLasting = failure !== undefined && failure.at - failure.since >= failingMillisMin
      return isLasting ? [{ group: one.home.record().group, why: failure.why }] : []
    })
})

const warningCall = PeerCall.make({
  name: "host.log_fills_disk",
  request: Schema.Struct({ group: Schema.String })
})

const repeatAfter = "1 second"

const validMillis = 10_000

/**
 * Carries the warning that a replica's log is about to fill its disk. Only the leader's host can slow the writes down,
 * and a host does not know which node that is, so it tells all. That is rare enough. Hears the other hosts until the
 * scope closes.
 */
export const logWarnings = Effect.gen(function* () {
  const calls = yield* PeerCalls
  const { members, self } = yield* Membership
  const heard = new Map<string, { readonly from: NodeId; readonly untilMillis: number }>()
  const sending = yield* FiberMap.make<string>()
  yield* warningCall.serve(calls, ({ group }, from) =>
    Effect.map(monotonicMillis, (nowMillis) => {
      for (const [name, { untilMillis }] of heard) if (untilMillis <= nowMillis) heard.delete(name)
      heard.set(group, { from, untilMillis: nowMillis + validMillis })
    })
  )
  const send = Effect.fnUntraced(function* (group: string) {
    const others = (yield* members).filter(({ id, state }) => id !== self && state === "alive")
    const tell = Effect.forEach(others, ({ id }) => Effect.ignore(warningCall.call(calls, id, { group })), {
      concurrency: 16
    })
    yield* Effect.all([tell, Effect.sleep(repeatAfter)], { concurrency: 2 })
  })
  return Effect.fnUntraced(function* (group: string) {
    const { from, untilMillis = 0 } = heard.get(group) ?? {}
    return {
      warnOthers: Effect.asVoid(FiberMap.run(sending, group, send(group), { onlyIfMissing: true })),
      warnedBy: (yield* monotonicMillis) < untilMillis ? from : undefined
    }
  })
})
