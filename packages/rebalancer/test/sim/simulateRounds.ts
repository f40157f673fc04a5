/**
 * A cluster that lives on while the planner plans: loads change, nodes come and go, readings tremble and arrive late,
 * moves take time and may fail. The planner sees readings only; what is asserted is the truth.
 */
import type { ExplainedPlan, ShardMove } from "../../src/planner/core/model/plan.ts"
import type { PlannerSettings } from "../../src/planner/core/model/settings.ts"
import {
  type ClusterSnapshot,
  makeSnapshot,
  type Pin,
  type SnapshotNode
} from "../../src/planner/core/model/snapshot.ts"
import { makeSteadyPlanner } from "../../src/planner/core/steadyPlanner.ts"
import { seededNoise, seededRandom } from "../support/seededNoise.ts"

/** A shard as it is. */
export interface WorldShard {
  /** The leader first. */
  readonly replicas: ReadonlyArray<string>
  readonly load: ReadonlyArray<number>
}

/** What happens before a round. */
export interface WorldEvent {
  readonly round: number
  /** Changes to nodes, by id; an id that is new joins. */
  readonly nodes?: Readonly<Record<string, Partial<SnapshotNode>>>
  /** New loads of the shards, from their present ones. */
  readonly load?: (load: ReadonlyArray<number>, shard: number) => ReadonlyArray<number>
  /** An operator's own move. */
  readonly move?: { readonly shard: number; readonly to: string }
}

/** A cluster and its story. */
export interface Scenario {
  readonly name: string
  readonly dimensions?: ReadonlyArray<string>
  readonly nodes: Readonly<Record<string, Partial<SnapshotNode>>>
  readonly shards: ReadonlyArray<WorldShard>
  readonly pins?: ReadonlyArray<Pin>
  readonly events?: ReadonlyArray<WorldEvent>
  /** Standard deviation of each node's reading, as a part of it. Default 0. */
  readonly noise?: number
  /** Rounds by which readings are late. Default 0. */
  readonly lag?: number
  /** Rounds that a move takes. Default 1. */
  readonly moveRounds?: number
  /** Probability that a move fails. Default 0. */
  readonly failures?: number
  /** Rounds to play. Default 60. */
  readonly rounds?: number
  readonly settings?: Partial<PlannerSettings>
}

/** One round, as it was. */
export interface Round {
  readonly plan: ExplainedPlan
  /** The truth before the plan. */
  readonly truth: () => ClusterSnapshot
}

/** What the planner does not see of it is in `shards`. */
interface World {
  readonly nodes: ReadonlyMap<string, Partial<SnapshotNode>>
  readonly shards: ReadonlyArray<WorldShard>
}

/** Plays a scenario; equal seeds play alike. */
export const simulateRounds = (scenario: Scenario, seed: number): ReadonlyArray<Round> => {
  const { events = [], failures = 0, lag = 0, moveRounds = 1, noise = 0, rounds = 60 } = scenario
  const random = seededRandom(seed)
  const gauss = seededNoise(seed + 1)
  const planner = makeSteadyPlanner(scenario.settings)
  const history: Array<ReadonlyArray<WorldShard>> = []
  const played: Array<Round> = []
  let world: World = { nodes: new Map(Object.entries(scenario.nodes)), shards: scenario.shards }
  let underWay: ReadonlyArray<{ readonly move: ShardMove; readonly endsAt: number }> = []
  for (let round = 0; round < rounds; round++) {
    for (const { endsAt, move } of underWay) {
      if (endsAt === round && random() >= failures) world = withMove(world, move)
    }
    underWay = underWay.filter(({ endsAt }) => endsAt > round)
    for (const event of events) if (event.round === round) world = withEvent(world, event)
    history.push(world.shards)
    const seen = history.at(-1 - lag) ?? scenario.shards
    const tremble = new Map([...world.nodes.keys()].map((id) => [id, 1 + noise * gauss()]))
    const readings = world.shards.map(({ replicas }, id): WorldShard => {
      const factor = tremble.get(replicas[0] ?? "") ?? 1
      return { replicas, load: (seen[id]?.load ?? []).map((load) => Math.max(0, load * factor)) }
    })
    const pending = underWay.map(({ move: { from, shard, to } }) => ({ shard, from, to }))
    const plan = planner({ ...snapshotOf(scenario, { ...world, shards: readings }), pending })
    // As a dispatcher does: the first wave starts, the next plan sees to the rest.
    const starting = plan.moves.filter(({ wave }) => wave === 0)
    underWay = [...underWay, ...starting.map((move) => ({ move, endsAt: round + moveRounds }))]
    const now = world
    played.push({ plan, truth: () => snapshotOf(scenario, now) })
  }
  return played
}

const snapshotOf = ({ dimensions = ["ops"], pins = [] }: Scenario, { nodes, shards }: World): ClusterSnapshot => ({
  ...makeSnapshot({ dimensions, nodes: [...nodes].map(([id, node]) => Object.assign({ id }, node)), shards }),
  pins
})

const withEvent = (world: World, { load, move, nodes = {} }: WorldEvent): World => {
  const changed = new Map(world.nodes)
  for (const [id, change] of Object.entries(nodes)) changed.set(id, { ...changed.get(id), ...change })
  const shards = world.shards.map((shard, id) => ({
    replicas: move?.shard === id ? [move.to] : shard.replicas,
    load: load === undefined ? shard.load : load(shard.load, id)
  }))
  return { nodes: changed, shards }
}

const withMove = (world: World, { from, kind, shard, to }: ShardMove): World => {
  const { load = [], replicas = [] } = world.shards[shard] ?? {}
  if (from !== undefined && !replicas.includes(from)) return world
  const swapped = replicas.map((id) => (id === from ? to : id === to ? (from ?? id) : id))
  const moved =
    from === undefined ? [to, ...replicas] : kind === "leader" ? [to, ...swapped.filter((id) => id !== to)] : swapped
  return { ...world, shards: world.shards.with(shard, { load, replicas: moved }) }
}
