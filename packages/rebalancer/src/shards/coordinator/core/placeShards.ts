/** Who should own what: the planner decides, from a snapshot of the space. */
import type { ExplainedPlan, Plan } from "../../../planner/core/model/plan.ts"
import type { ClusterSnapshot, SnapshotNode } from "../../../planner/core/model/snapshot.ts"
import { want } from "./askToRenew.ts"
import type { CoordinatorTurn } from "./coordinatorState.ts"
import { conditionOf } from "./hostCondition.ts"
import { keptForLoad } from "./hotShards.ts"
import { placeSuspects } from "./placeSuspects.ts"
import { redirectMoves } from "./rollout.ts"
import { setTarget, type Space, type SpaceHost } from "./space.ts"
import { loadsForPlan } from "./spaceLoads.ts"
import { movesTo } from "./standbys/shardSetCopies.ts"

/** Whether the host takes part, or only wants to know who does. */
export const runsShards = ({ capacity }: SpaceHost): boolean => capacity > 0

/** The space as the planner sees it, with shards on the move where they are going. */
export const takeSnapshot = (turn: CoordinatorTurn, space: Space): ClusterSnapshot => {
  const { nowMillis, state } = turn
  const suspects = placeSuspects(turn, space)
  const hosts = nameHosts(space)
  space.plannedHosts = hosts
  const indexes = new Int32Array(space.slots.length).fill(-1)
  const nodes: Array<SnapshotNode> = []
  for (const [id, host] of hosts) {
    indexes[host.slot] = nodes.length
    const condition = conditionOf(state, host, nowMillis)
    nodes.push({
      id,
      // To the planner, a suspect node keeps what it has and gets nothing.
      condition: condition === "active" && host.isBarred === true ? "suspect" : condition,
      capacity: space.loads.dimensions.map(() => host.capacity)
    })
  }
  const { copies, owners, settings, stopping, targets } = space
  const replicas = Int32Array.from(owners, (owner, shard) => {
    const target = movesTo(space, shard)?.slot ?? targets[shard] ?? -1
    return indexes[target >= 0 ? target : stopping[shard] === 1 ? -1 : owner] ?? -1
  })
  const { dimensions } = space.loads
  space.loads.isNew = false
  return {
    dimensions,
    nodes,
    shards: { count: settings.shards, copies: 1, replicas, load: loadsForPlan(space.loads) },
    resting: [
      ...space.moving,
      ...suspects,
      ...keptForLoad(space, nowMillis),
      ...(nowMillis >= (space.heldUpUntilMillis ?? Infinity) ? heldUp(space) : []),
      ...(copies?.learners.keys() ?? []),
      ...(copies?.givenUp.keys() ?? [])
    ],
    pins: state.decisions.pins.filter(
      ({ node, shard, space }) => space === settings.name && shard < settings.shards && hosts.has(node)
    )
  }
}

/**
 * By node, as operators and pins name them. An older run of a node, which may have been replaced, is named with its
 * run.
 */
const nameHosts = ({ hosts }: Space): ReadonlyMap<string, SpaceHost> => {
  const named = new Map<string, SpaceHost>()
  for (const host of [...hosts.values()].filter(runsShards)) {
    const older = named.get(host.node)
    if (older !== undefined) named.set(`${older.node} ${older.run}`, older)
    named.set(host.node, host)
  }
  return named
}

/** Takes a plan in: shards without an owner get theirs as soon as they are free, the others queue up to be moved. */
export const takePlan = (turn: CoordinatorTurn, space: Space, plan: Plan | ExplainedPlan): void => {
  space.isPlanning = false
  space.queue = []
  for (const move of redirectMoves(turn, space, plan.moves)) {
    const host = space.plannedHosts.get(move.to)
    if (host === undefined || space.slots[host.slot] !== host || space.heldBack.has(move.shard)) continue
    if (space.owners[move.shard] !== -1 && space.stopping[move.shard] === 0) {
      // The shard would go to another host, and the next plan would move it again. That only serves an owner that must get rid of it.
      if (host.ending.has(move.shard) && move.cause !== "draining") holdUp(turn, space, host)
      else if (move.cause !== "balance" || !turn.state.decisions.paused) space.queue.push(move)
    } else {
      setTarget(space, move.shard, host, move.cause)
      want(turn, host.node)
    }
  }
  space.queue.reverse()
}

/** How long a move waits for the finalizers at its target, in intervals. They may never end. */
const intervalsForFinalizers = 10

const holdUp = ({ nowMillis, state }: CoordinatorTurn, space: Space, host: SpaceHost): void => {
  host.holdsUpMove = true
  space.heldUpUntilMillis ??= nowMillis + intervalsForFinalizers * state.timing.intervalMillis
}

/** While these rest, the planner chooses other shards for their targets. */
const heldUp = ({ hosts }: Space): ReadonlyArray<number> =>
  [...hosts.values()].flatMap(({ ending, holdsUpMove }) => (holdsUpMove === true ? Array.from(ending) : []))
