/** The whole store in the shape of the API. */
import { monotonicMillis } from "@coterie/membership"
import { DateTime, Effect } from "effect"

import { AgentBlocks } from "../../AgentBlocks.ts"
import { NotThere } from "../../api/problems.ts"
import { isDraining } from "../../runtime/cluster/memberLabels.ts"
import { drainedAsHeard } from "../drain/Drains.ts"
import { clusterHealth } from "../slots/clusterHealth.ts"
import { serverLabel } from "../slots/core/serverNames.ts"
import { shardReport } from "../slots/valkeyReport.ts"
import { countVoters } from "./core/groupDiagnosis.ts"
import type { GroupView, ReplicaView } from "./core/groupView.ts"
import { besideOf } from "./core/planNodes.ts"
import { isBlank } from "./core/watchPace.ts"
import type { AgentSight } from "./observe/Observation.ts"
import type { HistoryReport, StoreReplica, StoreReport } from "./responses.ts"

/** Every group and replica. Fails with `NotThere` when this agent looks after no engine and no other does. */
export const storeReport = Effect.gen(function* () {
  const blocks = yield* AgentBlocks
  const { config, store } = blocks
  const valkey = yield* clusterHealth(blocks)
  const { groups, sights } = yield* store?.situation ?? Effect.succeed({ groups: [], sights: [] })
  if (valkey === undefined && groups.length === 0 && sights.every(({ trouble }) => trouble === undefined))
    return yield* noEngine
  const drains = yield* drainingReplicas
  return {
    schema: "store/v1",
    node: config.node.id,
    asOf: yield* asOfSights(sights),
    groups: groups.map((view) => groupReport(view, drains)),
    valkey: valkey && {
      shards: valkey.table.map(shardReport),
      problems: valkey.problems,
      notes: valkey.notes
    }
  } satisfies StoreReport
})

const noEngine = Effect.gen(function* () {
  const { membership } = yield* AgentBlocks
  const other = (yield* membership.members).find(
    ({ metadata, state }) => state === "alive" && serverLabel in metadata
  )
  return yield* new NotThere({
    detail:
      other === undefined
        ? "no agent looks after an engine; set backend.kind"
        : `${membership.self} has no backend; ask an agent of the Valkey Cluster, such as ${other.id}`
  })
})

/** Tells whether a replica's node drains: as its agent says, or as operators decided, which also holds while the agent is gone. */
const drainingReplicas = Effect.gen(function* () {
  const blocks = yield* AgentBlocks
  const members = yield* blocks.membership.members
  const nodes = new Set([
    ...(yield* drainedAsHeard(blocks)),
    ...members.filter((member) => member.state === "alive" && isDraining(member)).map(({ id }) => id)
  ])
  const beside = besideOf(members)
  return (replica: ReplicaView): boolean =>
    (replica.agents.length > 0 ? replica.agents : [beside(replica)?.id ?? replica.id]).some((id) =>
      nodes.has(id)
    )
})

const groupReport = (
  view: GroupView,
  drains: (replica: ReplicaView) => boolean
): StoreReport["groups"][number] => {
  const { group, leader, replicas, term } = view
  const { alive, needed } = countVoters(view)
  return {
    group,
    leader,
    term,
    alive,
    needed,
    replicas: replicas.map((replica) => replicaReport(replica, drains(replica)))
  }
}

const replicaReport = ({ costMillis, ...replica }: ReplicaView, draining: boolean): StoreReplica => ({
  writeMs: costMillis,
  ...replica,
  ...(draining ? { draining } : {})
})

/** The latest changes of leaders, of one group or of all and of the agents. */
export const historyReport = Effect.fnUntraced(function* ({
  group,
  limit
}: {
  readonly group: string | undefined
  readonly limit: number
}) {
  const { config, history } = yield* AgentBlocks
  const known = (yield* history?.all ?? Effect.succeed([])).filter(
    (change) => group === undefined || change.group === group
  )
  const changes = yield* Effect.forEach(known.slice(-limit), ({ atMillis, ...change }) =>
    Effect.map(wallTime(atMillis), (at) => ({ at, ...change }))
  )
  return { schema: "history/v1", node: config.node.id, changes } satisfies HistoryReport
})

/** When the earliest agent that adds to the answer began to look. */
export const asOfSights = Effect.fnUntraced(function* (sights: ReadonlyArray<AgentSight>) {
  const nowMillis = yield* monotonicMillis
  const telling = sights.filter((sight, index) => index === 0 || !isBlank(sight))
  return yield* wallTime(Math.min(nowMillis, ...telling.map(({ seenAtMillis }) => seenAtMillis)))
})

/** A monotonic time of this node, as reports write it. */
const wallTime = Effect.fnUntraced(function* (atMillis: number) {
  const ageMillis = (yield* monotonicMillis) - atMillis
  return DateTime.formatIso(DateTime.subtract(yield* DateTime.now, { milliseconds: ageMillis }))
})
