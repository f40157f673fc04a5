/** What the next jobs may do, from a fresh reading of the cluster and from what earlier jobs showed. */
import { isGivenUp, type Backoff } from "./backoff.ts"
import type { ClusterView, PrimaryView } from "./clusterView.ts"
import { type Hold, type JobLimits, routeOf, type SlotMove } from "./cutJobs.ts"
import { howToMakeRoom } from "./drainFit.ts"
import { allowedBytes, firstTrust, type Trust } from "./jobBytes.ts"
import { firstJobKeys, slotKeysMax } from "./pause.ts"
import { type SlotWait, waitBetween } from "./readiness.ts"
import type { Reading } from "./slotLoads.ts"
import type { MemoryRules } from "./usage.ts"

/** The cluster at one moment, with what its slots hold. */
export interface Inspection {
  readonly view: ClusterView
  readonly reading: Reading
  readonly waits: ReadonlyArray<SlotWait>
  /** The part of the time in which each primary has been busy lately, by node id. */
  readonly cpu: ReadonlyMap<string, number>
}

/** What earlier jobs showed. */
export interface Experience {
  /** Keys that a job may hold, by source shard. */
  readonly keys: ReadonlyMap<string, number>
  /** By source shard. */
  readonly trust: ReadonlyMap<string, Trust>
  /** By `routeOf`. */
  readonly backoffs: ReadonlyMap<string, Backoff>
}

/** The options that limit jobs. */
export interface JobRules extends MemoryRules {
  readonly pauseMaxMillis: number
  readonly backpressureCpu: number
}

export const jobLimits = (inspection: Inspection, experience: Experience, rules: JobRules): JobLimits => {
  const { cpu, reading, view, waits } = inspection
  const primaries = new Map(view.primaries.map((primary) => [primary.shard, primary]))
  const keysMax = (from: string): number => experience.keys.get(from) ?? firstJobKeys(rules.pauseMaxMillis)
  const bytesOf = (slot: number): number => reading.slots[slot]?.memory ?? 0
  const allowed = (from: string, to: string) => {
    const source = primaries.get(from)?.usage
    const target = primaries.get(to)?.usage
    if (source === undefined || target === undefined) return { job: 0, slot: 0 }
    return allowedBytes({ source, target }, experience.trust.get(from) ?? firstTrust, rules)
  }
  const holdOf = (move: SlotMove): Hold | undefined => {
    const backoff = experience.backoffs.get(routeOf(move))
    const target = primaries.get(move.to)
    if (backoff !== undefined && backoff.retryAtMillis > reading.atMillis)
      return { kind: isGivenUp(backoff) ? "givenUp" : "backoff", reason: backoff.problem }
    if (target === undefined) return undefined
    const wait = waitBetween(waits, move.from, move.to)
    if (wait !== undefined) return { kind: "unfit", reason: wait.sentence }
    if (bytesOf(move.slot) >= allowed(move.from, move.to).slot) return full(target, move.slot)
    // A primary that has just taken over has no figure yet.
    return (cpu.get(target.id) ?? Infinity) > rules.backpressureCpu ? busy(target, rules) : undefined
  }
  return {
    keysOf: (slot) => reading.slots[slot]?.keys ?? 0,
    keysMax,
    slotKeysMax: (from) => slotKeysMax(keysMax(from), rules.pauseMaxMillis),
    bytesOf,
    bytesMax: (from, to) => allowed(from, to).job,
    holdOf
  }
}

const full = (target: PrimaryView, slot: number): Hold => ({
  kind: "unfit",
  reason: `${target.address} has no room for slot ${slot}: ${howToMakeRoom(target.usage)}`
})

const busy = ({ address }: PrimaryView, { backpressureCpu }: JobRules): Hold => ({
  kind: "busy",
  reason:
    `${address} takes no slots while its processor is more than ${Math.round(100 * backpressureCpu)} % busy: ` +
    "wait for less load, or raise rebalancer.backpressureCpu"
})
