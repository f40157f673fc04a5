/** Lets a planner plan until it rests, checks each plan, and compares the result with an exact solver's. */
import type * as Rebalancer from "@coterie/rebalancer"
import { Struct } from "effect"

import { checkReasons } from "./checkReasons.ts"
import { checkSteps, type Demand } from "./checkSteps.ts"
import { brokenRules, type Case, type Cluster, fullest, penaltyOf } from "./Cluster.ts"
import { type Copied, copiedFor } from "./movedLoad.ts"
import { solve } from "./solve.ts"

export type Planner = Pick<typeof Rebalancer, "makeSnapshot" | "planShards">

export interface Verdict {
  /** `nothing` if no placement keeps all rules, or if the solver has not decided. */
  readonly judged: "balance" | "rules" | "nothing"
  /** What the solver does better. */
  readonly miss?: string
  /** The sentences of the manual that did not hold. */
  readonly findings: ReadonlyArray<string>
  readonly moves: number
  /** What all plans together have copied. */
  readonly copied: Copied
  /** The cluster at rest. */
  readonly end: Cluster
}

const plansMax = 100

/** The fullest node may be this much above its fair share, or above the solver's fullest node. */
const tolerance = 1.1

export const judge = (planner: Planner, given: Case): Verdict => {
  const start = given.cluster
  const findings = new Set<string>()
  const { cluster, copied, moves } = planUntilRest(
    planner,
    given,
    (holds, otherwise) => holds || findings.add(otherwise)
  )
  const verdict = { findings: [...findings], moves, copied, end: cluster }
  const broken = brokenRules(cluster)
  const judged = start.shards.some(({ penalties, size }) => (penalties ?? size) !== undefined) ? "rules" : "balance"
  const ratio = fullest(cluster)
  if (broken.length === 0 && (judged === "rules" || ratio <= tolerance)) return { ...verdict, judged }
  const solved = solve(start, broken.length > 0 ? Infinity : ratio / tolerance - 1e-6)
  if (typeof solved === "string")
    return { ...verdict, judged: solved === "impossible" && broken.length === 0 ? judged : "nothing" }
  if (brokenRules(solved).length > 0) throw new Error("the solver's placement breaks a rule")
  if (broken.length > 0) return { ...verdict, judged, miss: `stays broken: ${broken.join(", ")}` }
  // Load that leaves a suspect node changes the fair shares, so the solver's placement is measured again.
  if (ratio <= tolerance * fullest(solved)) return { ...verdict, judged }
  return { ...verdict, judged, miss: `the fullest node has ${ratio.toFixed(2)}, not ${fullest(solved).toFixed(2)}` }
}

const planUntilRest = (
  { makeSnapshot, planShards }: Planner,
  { cluster: start, movesPerNode }: Case,
  demand: Demand
) => {
  const limits = { maxMoves: 10, movesPerNode }
  const settings: Parameters<typeof planShards>[1] = {
    ...limits,
    penaltyOf: start.shards[0]?.penalties && (({ shard, to }) => penaltyOf(start, shard, to))
  }
  let cluster = start
  const made: Array<Rebalancer.PlannedShardMove> = []
  const outcome = () => {
    const copies = made.filter(({ kind }) => kind === "replica").map(({ shard }) => shard)
    return { cluster, moves: made.length, copied: copiedFor(start, copies) }
  }
  for (let round = 0; round < plansMax; round++) {
    const input = { ...cluster, shards: cluster.shards.map((shard) => Struct.omit(shard, ["penalties"])) }
    const plan = planShards(makeSnapshot(input), settings)
    if (round === 0) demand(plan.id === planShards(makeSnapshot(input), settings).id, "two plans for one input differ")
    if (plan.moves.length + (plan.drops?.length ?? 0) === 0) {
      checkReasons(cluster, plan, demand)
      return outcome()
    }
    cluster = checkSteps(cluster, plan, limits, demand)
    made.push(...plan.moves)
  }
  demand(false, "the plans do not come to an end")
  return outcome()
}
