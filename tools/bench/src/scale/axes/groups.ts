/** One node leads all groups. Half of them are well placed, and the others have their voters far away. */
import { InMemoryGroups } from "@coterie/election"
import { EngineProbe, LeaderLocality, type PlacementDecision } from "@coterie/locality"
import { Context, Effect, Layer } from "effect"

import type { Axis, Phase } from "../Axis.ts"
import { startCostMeter } from "../costMeter.ts"

/** A tenth of the default interval between two passes. */
const passMillisMax = 90_000 / 10

const rtt = (from: string, to: string) => (from.startsWith("far") === to.startsWith("far") ? 1 : 80)

const layerOf = (size: number) => {
  const near = { leader: "a", voters: ["a", "b", "c"] }
  const far = { leader: "a", voters: ["a", "far1", "far2"] }
  const names = Array.from({ length: size }, (_, index) => `g${index}`)
  const all = Object.fromEntries(names.map((name, index) => [name, index % 2 === 0 ? near : far]))
  // Without waiting periods, a single pass does everything that a pass can do.
  const impatient = { minRounds: 1, persistenceRounds: 1, persistence: 0, settle: 0 }
  return LeaderLocality.layer({ policy: "quorumLatency", ...impatient }).pipe(
    Layer.provide(EngineProbe.layer),
    Layer.provide(InMemoryGroups.layerNode("a")),
    Layer.provideMerge(InMemoryGroups.layer({ groups: all, rtt, ownRtt: true }))
  )
}

const summarize = (decisions: Iterable<PlacementDecision>): string => {
  const byRule = Map.groupBy(decisions, ({ action }) =>
    action._tag === "Stay" ? action.reason._tag : action.outcome._tag
  )
  return [...byRule].map(([rule, { length }]) => `${length} ${rule}`).join(", ")
}

const judgePass = (pass: Phase): Phase =>
  pass.cpuMillis > passMillisMax ? { ...pass, missed: [`a pass took over ${passMillisMax} ms of CPU`] } : pass

export const groups: Axis = {
  unit: "groups",
  sizes: [100, 1000, 10_000],
  runsOn: "LeaderLocality with quorumLatency; the engine is a model, InMemoryGroups",
  run: Effect.fnUntraced(function* ({ restSeconds, size }) {
    const services = yield* Layer.build(layerOf(size))
    const locality = Context.get(services, LeaderLocality)
    const engine = Context.get(services, InMemoryGroups)
    const readCost = startCostMeter()
    const measure = (name: string, phase: Effect.Effect<string>) =>
      Effect.map(phase, (note): Phase => ({ name, ...readCost(), note }))
    const pass = Effect.map(locality.evaluateNow, summarize)

    const start = yield* measure("start", pass)
    const rest = yield* measure("rest", Effect.as(Effect.sleep(restSeconds * 1000), "between two passes"))
    const crash = yield* measure("crash", Effect.andThen(engine.kill("c"), pass))
    yield* engine.resume("c")
    yield* locality.setStance("draining")
    yield* locality.reconfigure({ mode: "act" })
    const drain = Effect.andThen(locality.evaluateNow, engine.transfers)
    const stop = yield* measure(
      "stop",
      Effect.map(drain, ({ length }) => `a drain moved ${length} leaders`)
    )
    const left = size - (yield* engine.transfers).length
    return [judgePass(start), rest, judgePass(crash), { ...stop, missed: left === 0 ? [] : [`${left} leaders stayed`] }]
  })
}
