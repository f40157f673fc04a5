/** How drains get on: what is left on drained nodes, and how long that takes. */
import { monotonicMillis } from "@coterie/membership"
import { Duration, Effect, Metric, Stream } from "effect"

import type { AgentBlocks } from "../../AgentBlocks.ts"
import { etaMillis, notePace, type Pace } from "../../core/pace.ts"
import { recordDrains } from "../slots/recordDrains.ts"
import { decidedAsHeard, type Steering } from "./Drains.ts"
import { holdingsOf } from "./leadershipWorkload.ts"
import type { Holding } from "./responses.ts"

type Blocks = AgentBlocks["Service"]

/** How fast drained nodes have emptied, as far as this agent looked. */
export interface DrainPaces {
  /** Takes in what a drained node holds, and returns for how many ms the rest will last; undefined until something has left. */
  readonly note: (node: string, holds: ReadonlyArray<Holding>) => Effect.Effect<number | undefined>
}

/** Remembers nothing at first. */
export const makeDrainPaces = (): DrainPaces => {
  const paces = new Map<string, ReadonlyMap<string, Pace>>()
  return {
    note: (node, holds) =>
      Effect.map(monotonicMillis, (now) => {
        if (hasUnknownSlots(holds)) return undefined
        const counts = countByKind(holds)
        const before = paces.get(node) ?? new Map<string, Pace>()
        const kinds = new Set([...before.keys(), ...counts.keys()])
        const after = new Map(
          [...kinds].map((kind) => [kind, notePace(before.get(kind), counts.get(kind) ?? 0, now)])
        )
        paces.set(node, after)
        const etas = [...after.values()].flatMap((pace) => etaMillis(pace, now) ?? [])
        const isKnown = counts.size === 0 || etas.some((eta) => eta > 0)
        return isKnown ? Math.max(0, ...etas) : undefined
      })
  }
}

const hasUnknownSlots = (holds: ReadonlyArray<Holding>): boolean =>
  holds.some(({ count, kind }) => kind === "slots" && count === undefined)

const countByKind = (holds: ReadonlyArray<Holding>): ReadonlyMap<string, number> => {
  const counts = new Map<string, number>()
  for (const { count = 1, kind } of holds) counts.set(kind, (counts.get(kind) ?? 0) + count)
  return counts
}

/** The drained nodes that still have slots of a Valkey Cluster. */
export const slotDrains = Effect.fnUntraced(function* (blocks: Blocks) {
  const decided = yield* decidedAsHeard(blocks)
  const drains = yield* Effect.forEach(decided.drained, (node) =>
    Effect.gen(function* () {
      const holds = yield* holdingsOf(blocks, decided, node)
      const etaMs = yield* blocks.drains?.note(node, holds) ?? Effect.undefined
      return { node, slots: hasUnknownSlots(holds) ? 0 : (countByKind(holds).get("slots") ?? 0), etaMs }
    })
  )
  return drains.filter(({ slots }) => slots > 0)
})

const remaining = Metric.gauge("drain_remaining", {
  description: "What is left on a drained node, by kind"
})
const eta = Metric.gauge("drain_eta_seconds", {
  description: "How long a drained node takes until it is empty, at the pace so far"
})

const kinds = ["leadership", "group", "slots", "shards"] as const

/** Time between two looks at nodes that empty, and at nodes that have. */
const lookInterval = Duration.seconds(2)
const restInterval = Duration.seconds(30)

/** Reports the drains of the whole cluster while this node leads the agents, until the scope closes. */
export const watchDrains = Effect.fnUntraced(function* (blocks: Blocks) {
  const { decisions, election } = blocks
  if (decisions === undefined || election === undefined) return
  const follow = (nodes: ReadonlyArray<string>) =>
    Effect.gen(function* () {
      const isLeader = yield* election.isLeader
      const coversServers = yield* recordDrains(blocks, isLeader)
      const left = yield* Effect.forEach(nodes, (node) =>
        isLeader ? reportDrain(blocks, node) : Effect.as(forgetDrain(node), 0)
      )
      yield* Effect.sleep(coversServers || left.some((count) => count > 0) ? lookInterval : restInterval)
    }).pipe(Effect.forever, Effect.ensuring(Effect.forEach(nodes, forgetDrain)))
  yield* decisions.changes.pipe(
    Stream.changesWith((one, other) => drainsIn(one) === drainsIn(other)),
    Stream.map(({ drained }) => drained),
    Stream.switchMap((nodes) => Stream.fromEffect(nodes.length === 0 ? Effect.void : follow(nodes))),
    Stream.runDrain,
    Effect.forkScoped
  )
})

const drainsIn = ({ drained, drainedServers }: Steering): string => JSON.stringify([drained, drainedServers])

/** Returns how much is left. */
const reportDrain = Effect.fnUntraced(function* (blocks: Blocks, node: string) {
  const holds = yield* holdingsOf(blocks, yield* decidedAsHeard(blocks), node)
  // Slots that cannot be counted now must not read as none, so the gauges keep their values.
  if (hasUnknownSlots(holds)) return holds.length
  const counts = countByKind(holds)
  for (const kind of kinds)
    yield* Metric.update(Metric.withAttributes(remaining, { node, kind }), counts.get(kind) ?? 0)
  const millis = yield* blocks.drains?.note(node, holds) ?? Effect.undefined
  const etaOfNode = Metric.withAttributes(eta, { node })
  yield* millis === undefined ? Metric.remove(etaOfNode) : Metric.update(etaOfNode, millis / 1000)
  return holds.length
})

const forgetDrain = (node: string) =>
  Effect.andThen(
    Metric.remove(Metric.withAttributes(eta, { node })),
    Effect.forEach(kinds, (kind) => Metric.remove(Metric.withAttributes(remaining, { node, kind })))
  )
