/** Starts the feature `drain`. */
import { Membership, monotonicMillis } from "@coterie/membership"
import { type Decided, Overrides as StoredOverrides } from "@coterie/rebalancer"
import { DateTime, Effect, Layer } from "effect"

import { hasVote } from "../../config/voters.ts"
import { etaMillis, notePace, type Pace } from "../../core/pace.ts"
import { PeerNetwork } from "../../peers/PeerNetwork.ts"
import { AgentElection } from "../../runtime/election/AgentElection.ts"
import { Status } from "../../runtime/status/Status.ts"
import { followOverrides } from "./followOverrides.ts"
import { serveOverrides } from "./handlers.ts"
import { reportUnreadable } from "./intents/reportUnreadable.ts"
import { makeOverrides } from "./makeOverrides.ts"
import { makeTurns } from "./makeTurns.ts"
import { Overrides } from "./Overrides.ts"
import type { Workload } from "./responses.ts"
import { overridesStatus } from "./status.ts"
import { Turns } from "./Turns.ts"
import { watchDrains } from "./watchDrains.ts"
import { Workloads, type WorkloadSource } from "./Workloads.ts"

/**
 * The libraries' layers look for the library's `Overrides`. Without it, a kind's layer or the rebalancer's loop in a
 * later feature would ignore drains.
 */
const forLibraries: Layer.Layer<never, never, Overrides> = Layer.unwrap(
  Overrides.useSync(({ decisions }) =>
    decisions === undefined ? Layer.empty : Layer.succeed(StoredOverrides, decisions)
  )
)

/** Builds `Workloads`: the list of sources, and how fast each drained node empties. */
const makeWorkloads = (): Workloads["Service"] => {
  const sources: Array<WorkloadSource> = []
  const paces = new Map<string, ReadonlyMap<string, Pace>>()
  const count = (workloads: ReadonlyArray<Workload>) => {
    const counts = new Map<string, number>()
    for (const { count, kind } of workloads) {
      if (count === undefined && sources.some((source) => source.kind === kind && source.isCounted === true))
        return undefined
      counts.set(kind, (counts.get(kind) ?? 0) + (count ?? 1))
    }
    return counts
  }
  return {
    register: (source) => Effect.sync(() => void sources.push(source)),
    sources: Effect.succeed(sources),
    on: (node, decided) =>
      Effect.map(
        Effect.forEach(sources, (source) => source.on(node, decided)),
        (found) => found.flat()
      ),
    count,
    eta: (node, workloads) =>
      Effect.map(monotonicMillis, (now) => {
        const counts = count(workloads)
        if (counts === undefined) return undefined
        const before = paces.get(node) ?? new Map<string, Pace>()
        const kinds = new Set([...before.keys(), ...counts.keys()])
        const after = new Map([...kinds].map((kind) => [kind, notePace(before.get(kind), counts.get(kind) ?? 0, now)]))
        paces.set(node, after)
        const etas = [...after.values()].flatMap((pace) => etaMillis(pace, now) ?? [])
        const isKnown = counts.size === 0 || etas.some((eta) => eta > 0)
        return isKnown ? Math.max(0, ...etas) : undefined
      })
  }
}

/** Provides `Overrides`, `Turns` and `Workloads`, makes this node follow the overrides, and serves their routes. */
export const drainLayer = Layer.effectDiscard(
  Effect.gen(function* () {
    yield* (yield* Workloads).register(yield* leadershipWorkload)
    yield* (yield* Status).show(overridesStatus, Effect.map((yield* Overrides).current, summarize))
    yield* followOverrides
    yield* watchDrains
    yield* reportUnreadable
    yield* serveOverrides
  })
).pipe(
  Layer.provideMerge([Layer.effect(Turns, makeTurns), forLibraries]),
  Layer.provideMerge([Layer.effect(Overrides, makeOverrides), Layer.sync(Workloads, makeWorkloads)])
)

const summarize = ({ drained, paused }: Decided) => {
  if (paused === null) return drained.length === 0 ? undefined : { drained }
  return { drained, pausedUntil: DateTime.formatIso(DateTime.makeUnsafe(paused.untilMillis)) }
}

/** The leader holds it, unless it is drained and has no other member to lead. */
const leadershipWorkload = Effect.gen(function* () {
  const { agents } = yield* PeerNetwork
  const { election } = yield* AgentElection
  const { members } = yield* Membership
  const workload = { kind: "leadership", name: "agents" }
  const on = Effect.fnUntraced(function* (node: string, { drained }: Decided) {
    if (election === undefined || (yield* election.leadership).leader !== node) return []
    if (!drained.includes(node)) return [workload]
    const others = (yield* members).filter(({ id }) => id !== node)
    if (others.length === 0) return []
    const hasSuccessor = others.some(
      ({ id, state }) =>
        (state === "alive" || state === "suspect") && hasVote(agents.config(), id) && !drained.includes(id)
    )
    return [hasSuccessor ? workload : { ...workload, stays: "no other agent can lead: start or undrain a voter" }]
  })
  return { kind: workload.kind, on } satisfies WorkloadSource
})
