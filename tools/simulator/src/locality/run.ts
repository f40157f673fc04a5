/** Runs agents under faults for some hours, and says what their group went through. */
import { LocalityOptions, placementLimits } from "@coterie/locality"
import type { PlacementLimits } from "@coterie/locality/-/src/placement/core/placementState.ts"

import { World } from "../World.ts"
import { EngineGroup } from "./EngineGroup.ts"
import { injectFaults } from "./faults.ts"
import { PlacementAgent, type SentReport } from "./PlacementAgent.ts"
import { Watch } from "./Watch.ts"

/** The defaults, with the policy that agents use. */
export const defaultLimits = placementLimits(LocalityOptions.make({ policy: "quorumLatency", mode: "act" }))

/** One run. */
export interface PlacementRun {
  readonly nodes: number
  readonly seed: number
  /** Changes to the limits, to see what a broken rule does. */
  readonly limits?: Partial<PlacementLimits>
}

/** What a run showed. */
export interface PlacementMeasure {
  readonly handOvers: number
  /** What a write costs in the end, an hour after the last fault, over what it would under the best leader, in ms. */
  readonly regretMillis: number
  /** The faults had the group moved as often as it may be in a day, so it stayed where it was. */
  readonly isFrozen: boolean
  /** The first broken invariant, if any. */
  readonly broken: string | undefined
}

const hourMillis = 3_600_000
const faultyMillis = 4 * hourMillis

/** Four hours of faults and one without. */
export const runPlacement = ({ limits: changed, nodes, seed }: PlacementRun): PlacementMeasure => {
  const limits = { ...defaultLimits, ...changed }
  const members = "abcdefghijklmnopqrstuvwxyz".slice(0, nodes).split("")
  const places = new Map<string, { readonly x: number; readonly y: number }>()
  const rtt = (from: string, to: string): number => {
    const a = places.get(from)
    const b = places.get(to)
    return a === undefined || b === undefined ? 0 : 1 + Math.hypot(a.x - b.x, a.y - b.y)
  }
  let onNextCall: ((from: string) => void) | undefined
  const group = new EngineGroup(members, members[0] ?? "", (handOver) => watch.handedOver(handOver))
  const watch = new Watch(group, defaultLimits.cooldownMillis)
  const world: World<SentReport, PlacementAgent> = new World({
    seed,
    members,
    link: { delayMillisMin: 1, delayMillisMax: 250, loss: 0.01, duplication: 0 },
    clockSkew: 1e-5,
    start: (context, nowMillis) =>
      new PlacementAgent(context, nowMillis, {
        group,
        limits,
        rtt,
        now: () => world.now,
        later: (millis, action) => world.at(world.now + millis, action),
        onCall: (from) => {
          const act = onNextCall
          onNextCall = undefined
          act?.(from)
        }
      })
  })
  const settle = (id: string): void => {
    places.set(id, { x: world.random.between(0, 250), y: world.random.between(0, 250) })
  }
  for (const id of members) {
    settle(id)
    world.start(id)
  }
  injectFaults({
    world,
    group,
    watch,
    settle,
    balancer: { wanted: undefined },
    untilMillis: faultyMillis,
    onNextCall: (act) => {
      onNextCall = act
    }
  })
  world.run(faultyMillis + hourMillis)

  const { leader = "" } = group
  const newest = world.seats.find(({ id }) => id === leader)?.node?.newest
  return {
    handOvers: group.handOvers,
    regretMillis: writeMillis(members, rtt, leader) - Math.min(...members.map((id) => writeMillis(members, rtt, id))),
    isFrozen: newest?.rule === "frozen",
    broken: watch.broken ?? whyRestless(newest, world.now, limits)
  }
}

/** What a write costs under a leader: the way to the nearest voters that complete its quorum. */
const writeMillis = (
  members: ReadonlyArray<string>,
  rtt: (from: string, to: string) => number,
  leader: string
): number =>
  members
    .filter((id) => id !== leader)
    .map((id) => rtt(leader, id))
    .toSorted((a, b) => a - b)[Math.floor(members.length / 2) - 1] ?? 0

/** An hour after the last fault the agent beside the leader must still decide, and be content with where the leader is. */
const whyRestless = (
  newest: PlacementAgent["newest"],
  nowMillis: number,
  { intervalMillis }: PlacementLimits
): string | undefined => {
  if (newest === undefined) return "no agent decides beside the leader"
  const agoMillis = nowMillis - newest.atMillis
  if (agoMillis > 2 * intervalMillis)
    return `the agent beside the leader has not decided for ${Math.round(agoMillis / 1000)} s`
  return ["gainTooSmall", "preferred", "frozen"].includes(newest.rule)
    ? undefined
    : `the agent beside the leader is not content: ${newest.rule}`
}
