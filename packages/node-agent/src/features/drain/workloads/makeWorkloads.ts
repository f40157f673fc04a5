/** Builds `Workloads`: the list of sources, and how fast each drained node empties. */
import { monotonicMillis } from "@coterie/membership"
import { Effect } from "effect"

import { etaMillis, notePace, type Pace } from "../../../core/pace.ts"
import type { Workload } from "../responses.ts"
import type { Workloads, WorkloadSource } from "../Workloads.ts"

export const makeWorkloads = (): Workloads["Service"] => {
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
