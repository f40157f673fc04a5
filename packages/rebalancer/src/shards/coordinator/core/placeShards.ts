/** Who should own what: the planner decides, from a snapshot of the kind. */
import type { ExplainedPlan, Plan } from "../../../planner/core/model/plan.ts"
import type { ClusterSnapshot, SnapshotNode } from "../../../planner/core/model/snapshot.ts"
import { want } from "./askToRenew.ts"
import type { CoordinatorStep } from "./coordinatorState.ts"
import { conditionOf } from "./hostCondition.ts"
import { keptForLoad } from "./hotShards.ts"
import { loadsForPlan } from "./kindLoads.ts"
import { setTarget, type KindState, type KindHost } from "./kindState.ts"
import { placeSuspects } from "./placeSuspects.ts"
import { redirectMoves } from "./rollout.ts"
import { movesTo } from "./standbys/kindCopies.ts"

/** Whether the host takes part, or only wants to know who does. */
export const runsShards = ({ capacity }: KindHost): boolean => capacity > 0

/** The kind as the planner sees it, with shards on the move where they are going. */
export const takeSnapshot = (step: CoordinatorStep, kind: KindState): ClusterSnapshot => {
  const { nowMillis, state } = step
  const suspects = placeSuspects(step, kind)
  const hosts = nameHosts(kind)
  kind.plannedHosts = hosts
  const indexes = new Int32Array(kind.slots.length).fill(-1)
  const nodes: Array<SnapshotNode> = []
  for (const [id, host] of hosts) {
    indexes[host.slot] = nodes.length
    const condition = conditionOf(state, host, nowMillis)
    nodes.push({
      id,
      // To the planner, a suspect node keeps what it has and gets nothing.
      condition: condition === "active" && host.isBarred === true ? "suspect" : condition,
      capacity: kind.loads.dimensions.map(() => host.capacity)
    })
  }
  const { copies, owners, settings, stopping, targets } = kind
  const replicas = Int32Array.from(owners, (owner, shard) => {
    const target = movesTo(kind, shard)?.slot ?? targets[shard] ?? -1
    return indexes[target >= 0 ? target : stopping[shard] === 1 ? -1 : owner] ?? -1
  })
  const { dimensions } = kind.loads
  kind.loads.isNew = false
  return {
    dimensions,
    nodes,
    shards: { count: settings.shards, copies: 1, replicas, load: loadsForPlan(kind.loads) },
    resting: [
      ...kind.moving,
      ...suspects,
      ...keptForLoad(kind, nowMillis),
      ...(nowMillis >= (kind.heldUpUntilMillis ?? Infinity) ? heldUp(kind) : []),
      ...(copies?.learners.keys() ?? []),
      ...(copies?.givenUp.keys() ?? [])
    ],
    pins: state.decisions.pins.filter(
      (pin) => pin.space === settings.name && pin.shard < settings.shards && hosts.has(pin.node)
    )
  }
}

/**
 * By node, as operators and pins name them. An older run of a node, which may have been replaced, is named with its
 * run.
 */
const nameHosts = ({ hosts }: KindState): ReadonlyMap<string, KindHost> => {
  const named = new Map<string, KindHost>()
  for (const host of [...hosts.values()].filter(runsShards)) {
    const older = named.get(host.node)
    if (older !== undefined) named.set(`${older.node} ${older.run}`, older)
    named.set(host.node, host)
  }
  return named
}

/** Takes a plan in: shards without an owner get theirs as soon as they are free, the others queue up to be moved. */
export const takePlan = (step: CoordinatorStep, kind: KindState, plan: Plan | ExplainedPlan): void => {
  kind.isPlanning = false
  kind.queue = []
  for (const move of redirectMoves(step, kind, plan.moves)) {
    const host = kind.plannedHosts.get(move.to)
    if (host === undefined || kind.slots[host.slot] !== host || kind.heldBack.has(move.shard)) continue
    if (kind.owners[move.shard] !== -1 && kind.stopping[move.shard] === 0) {
      // The shard would go to another host, and the next plan would move it again. That only serves an owner that must get rid of it.
      if (host.ending.has(move.shard) && move.cause !== "draining") holdUp(step, kind, host)
      else if (move.cause !== "balance" || !step.state.decisions.paused) kind.queue.push(move)
    } else {
      setTarget(kind, move.shard, host, move.cause)
      want(step, host.node)
    }
  }
  kind.queue.reverse()
}

/** How long a move waits for the finalizers at its target, in intervals. They may never end. */
const intervalsForFinalizers = 10

const holdUp = ({ nowMillis, state }: CoordinatorStep, kind: KindState, host: KindHost): void => {
  host.holdsUpMove = true
  kind.heldUpUntilMillis ??= nowMillis + intervalsForFinalizers * state.timing.intervalMillis
}

/** While these rest, the planner chooses other shards for their targets. */
const heldUp = ({ hosts }: KindState): ReadonlyArray<number> =>
  [...hosts.values()].flatMap(({ ending, holdsUpMove }) => (holdsUpMove === true ? Array.from(ending) : []))
