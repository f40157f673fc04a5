/** A SWIM cluster starts and rests. Then a tenth of its members crash, and one member leaves. */
import { Membership, type MemberState, SwimMembership } from "@coterie/membership"
import { makeSwimMemoryNetwork, type SwimMemoryNetwork } from "@coterie/membership/testing"
import { Clock, Context, Effect, Exit, Layer, Redacted, Scope, Stream } from "effect"
import { TestClock } from "effect/testing"

import type { Axis, Phase } from "../Axis.ts"
import { startCostMeter } from "../costMeter.ts"

const keys = [Redacted.make(Buffer.alloc(32, "the key of a benchmark").toString("base64"))] as const
const restSeconds = 10
const phaseSecondsMax = 300

const startMember = Effect.fnUntraced(function* (network: SwimMemoryNetwork, self: string) {
  const scope = yield* Scope.fork(yield* Effect.scope)
  const layer = SwimMembership.layer({ cluster: "scale", self, seeds: ["n0"], keys })
  const services = yield* Layer.buildWithScope(Layer.provide(layer, network.layer(self)), scope)
  return { ...Context.get(services, Membership), crash: Scope.close(scope, Exit.void) }
})

/** In small steps, or every member would think that its process had stalled. */
const passSecond = Effect.replicateEffect(TestClock.adjust("50 millis"), 20, { discard: true })

/** Lets time pass until each of these members sees so many others in that state. */
const untilAllSee = Effect.fnUntraced(function* (
  observers: ReadonlyArray<Membership["Service"]>,
  count: number,
  state: MemberState
) {
  let seconds = 0
  for (const { members } of observers)
    while ((yield* members).filter((member) => member.state === state).length < count) {
      if (++seconds > phaseSecondsMax) return [`not all members saw ${count} as ${state}`]
      yield* passSecond
    }
  return []
})

const run = Effect.fnUntraced(function* (size: number) {
  const network = yield* makeSwimMemoryNetwork
  const readCost = startCostMeter()
  const measure = Effect.fnUntraced(function* <E, R>(
    name: string,
    phase: Effect.Effect<ReadonlyArray<string>, E, R>
  ): Effect.fn.Return<Phase, E, R> {
    const beganMillis = yield* Clock.currentTimeMillis
    const missed = yield* phase
    const seconds = ((yield* Clock.currentTimeMillis) - beganMillis) / 1000
    const { cpuMillis, memoryBytes } = readCost()
    return { name, seconds, cpuMillis: cpuMillis / size, memoryBytes, missed }
  })

  const names = Array.from({ length: size }, (_, index) => `n${index}`)
  const all = yield* Effect.forEach(names, (self) => startMember(network, self))
  const victims = all.slice(0, Math.ceil(size / 10))
  const survivors = all.slice(Math.ceil(size / 10))
  const mayDie = new Set(victims.map(({ self }) => self))
  let falseDeaths = 0
  for (const { changes } of survivors)
    yield* changes.pipe(
      Stream.filter(({ member }) => member.state === "dead" && !mayDie.has(member.id)),
      Stream.runForEach(() => Effect.sync(() => falseDeaths++)),
      Effect.forkScoped({ startImmediately: true })
    )

  const start = yield* measure("start", untilAllSee(all, size, "alive"))
  const rest = yield* measure("rest", Effect.as(Effect.replicateEffect(passSecond, restSeconds), []))
  for (const victim of victims) yield* victim.crash
  const crash = yield* measure("crash", untilAllSee(survivors, victims.length, "dead"))
  for (const { leave } of survivors.slice(0, 1)) yield* Effect.forkScoped(leave)
  const stop = yield* measure("stop", untilAllSee(survivors.slice(1), 1, "left"))
  const missed = [...(stop.missed ?? []), ...(falseDeaths > 0 ? [`${falseDeaths} false deaths`] : [])]
  return [
    start,
    rest,
    { ...crash, note: `${victims.length} die` },
    { ...stop, note: `one leaves; ${falseDeaths} false deaths in all`, missed }
  ]
})

export const members: Axis = {
  unit: "members",
  sizes: [10, 100],
  runsOn:
    "SwimMembership with encryption, in one process; network and time are simulated. CPU is that of one member, memory that of all",
  run: ({ size }) => Effect.provide(Effect.scoped(run(size)), TestClock.layer())
}
