/**
 * This planner of leaders remembers earlier rounds. It ignores noise in the write rates, and leaves recently moved
 * leaders alone.
 */
import { requireKnown } from "@coterie/membership/internal/core/unknownAmong"

import { makeSteadiness, renumberReadings, type Steadiness, takeReading } from "../loads/steadiness.ts"
import { makeLayout } from "../model/layout.ts"
import type { LeaderPlan, LeaderReading, LeaderSettings } from "./groups.ts"
import { planLeaders } from "./planLeaders.ts"

/** Rounds that a leader stays where a plan or a drain brought it. What elections did is fixed at once. */
const roundsToRest = 10

interface LeaderMemory {
  readonly steadiness: Steadiness
  readonly reading: LeaderReading
  readonly plan: LeaderPlan | undefined
  /** Rounds that each group still rests. */
  readonly resting: ReadonlyMap<string, number>
}

/**
 * Evens out the leaders of consensus groups, by number and by writes. Call the returned function with fresh data at
 * regular intervals, such as 30 s. It returns which node should lead each group.
 */
export const makeLeaderPlanner = (settings: LeaderSettings): ((reading: LeaderReading) => LeaderPlan) => {
  requireKnown("makeLeaderPlanner", ["maxDetour"], settings)
  let memory: LeaderMemory = {
    steadiness: makeSteadiness(0, 1),
    reading: { nodes: [], groups: [] },
    plan: undefined,
    resting: new Map()
  }
  return (reading) => {
    const steadiness = carryOver(memory, reading)
    const { doubt, load } = takeReading(
      steadiness,
      layoutOf(reading),
      reading.nodes.map(({ id }) => id)
    )
    const resting = restingNow(memory, reading)
    const plan = planLeaders(reading, settings, {
      rates: load,
      doubt,
      resting: new Set(reading.groups.filter(({ id, isResting = resting.has(id) }) => isResting).map(({ id }) => id)),
      ...(memory.plan === undefined ? {} : { wanted: memory.plan.wanted })
    })
    memory = {
      steadiness,
      reading: { nodes: [...reading.nodes], groups: [...reading.groups] },
      plan,
      resting
    }
    return plan
  }
}

/** What is known about the writes of groups that are still there. */
const carryOver = ({ reading: { groups }, steadiness }: LeaderMemory, reading: LeaderReading): Steadiness => {
  const indexes = new Map(groups.map(({ id }, index) => [id, index]))
  return renumberReadings(
    steadiness,
    reading.groups.map(({ id }) => indexes.get(id) ?? -1)
  )
}

const layoutOf = ({ groups, nodes }: LeaderReading) => {
  const indexes = new Map(nodes.map(({ id }, index) => [id, index]))
  return makeLayout({
    dimensions: ["writes"],
    nodes,
    shards: {
      count: groups.length,
      copies: 1,
      replicas: Int32Array.from(groups, ({ leader = "" }) => indexes.get(leader) ?? -1),
      load: Float64Array.from(groups, ({ writes }) => writes)
    }
  })
}

/**
 * A leader begins to rest when it arrives where the last plan wanted it, or leaves a draining node. Its agents would
 * not move it again so soon.
 */
const restingNow = (
  { plan, reading: last, resting }: LeaderMemory,
  { groups, nodes }: LeaderReading
): ReadonlyMap<string, number> => {
  const expected = new Map(plan?.handOvers.map(({ group, to }) => [group, to]))
  const draining = new Set(
    [...last.nodes, ...nodes].flatMap(({ condition, id }) => (condition === "draining" ? id : []))
  )
  const leaving = new Map(last.groups.flatMap(({ id, leader = "" }) => (draining.has(leader) ? [[id, leader]] : [])))
  return new Map(
    groups.flatMap(({ id, leader }) => {
      const hasMoved =
        (expected.has(id) && expected.get(id) === leader) || (leaving.has(id) && leaving.get(id) !== leader)
      const left = hasMoved ? roundsToRest : (resting.get(id) ?? 0) - 1
      return left > 0 ? [[id, left] as const] : []
    })
  )
}
