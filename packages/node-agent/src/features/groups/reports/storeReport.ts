/** Builds the API's report about the whole engine. */
import type { ReplicaGroup } from "@coterie/election"
import { Membership, monotonicMillis } from "@coterie/membership"
import { DateTime, Effect, Ref } from "effect"

import { NotThere } from "../../../api/problems.ts"
import { EngineHealth, findingsOf } from "../../../engines/EngineHealth.ts"
import type { GroupView, ReplicaView } from "../../../engines/groups/core/groupView.ts"
import { countVoters } from "../../../engines/groups/core/quorum.ts"
import { Overrides } from "../../drain/Overrides.ts"
import { nodesOfReplica } from "../core/planNodes.ts"
import { isBlank } from "../core/watchPace.ts"
import { Groups } from "../Groups.ts"
import type { AgentObservation } from "../observe/Observation.ts"
import type { HistoryReport, StoreReplica, StoreReport } from "../responses.ts"

/**
 * Every group, replica and member, with the fields of the engines. Fails with `NotThere` when this agent knows no
 * engine.
 */
export const storeReport = Effect.gen(function* () {
  const { members, self } = yield* Membership
  const { observer, replicaAges, storeFields } = yield* Groups
  const [{ groups, observations }, reports, fields] = yield* Effect.all(
    [
      observer.situation,
      (yield* EngineHealth).fresh,
      Effect.all(yield* Ref.get(storeFields), { concurrency: "unbounded" })
    ],
    { concurrency: "unbounded" }
  )
  if (
    reports.length === 0 &&
    Object.keys(fields).length === 0 &&
    observations.every(({ trouble }) => trouble === undefined)
  )
    return yield* new NotThere({ detail: "no agent manages an engine; set backend.kind" })
  const draining = yield* (yield* Overrides).drainingNodes
  const nodesOf = nodesOfReplica(yield* members)
  const drains = (replica: ReplicaView) => nodesOf(replica).some((node) => draining.has(node))
  const agents = observations.filter((one) => one.groups.length > 0).map(({ agent }) => agent)
  const ages = yield* (yield* Ref.get(replicaAges))?.(agents) ?? Effect.undefined
  const ageOf = (group: string, replica: ReplicaView) =>
    Math.min(...replica.agents.map((agent) => ages?.get(agent)?.get(group) ?? Infinity))
  const replication = reports.flatMap(({ reading }) => replicationOf(reading.groups))
  return {
    schema: "store/v1",
    node: self,
    asOf: yield* asOfObservations(observations),
    groups: groups.map((view) => storeGroupReport(view, drains, ageOf)),
    members: reports.flatMap(({ reading }) => reading.members),
    ...(replication.length > 0 && { replication }),
    losses: reports.flatMap(({ diagnosis }) => diagnosis.losses),
    findings: findingsOf(reports),
    ...fields
  } satisfies StoreReport
})

const replicationOf = (groups: ReadonlyArray<ReplicaGroup>): NonNullable<StoreReport["replication"]> =>
  groups
    .filter(({ rule }) => rule === "promotion")
    .map(({ copies, leader, name }) => ({
      group: name,
      primary: leader,
      replicas: copies.map(({ member }) => member).filter((member) => member !== leader)
    }))

const storeGroupReport = (
  view: GroupView,
  drains: (replica: ReplicaView) => boolean,
  ageOf: (group: string, replica: ReplicaView) => number
): StoreReport["groups"][number] => {
  const { group, leader, replicas, term } = view
  const { alive, needed } = countVoters(view)
  return {
    group,
    leader,
    term,
    alive,
    needed,
    replicas: replicas.map((replica) => replicaReport(replica, drains(replica), ageOf(group, replica)))
  }
}

const replicaReport = (
  { costMillis, isTimeout: _isTimeout, ...replica }: ReplicaView,
  draining: boolean,
  ageMillis: number
): StoreReplica => ({
  // Placement gives 1e9 to a replica that must not lead.
  writeMs: costMillis !== undefined && costMillis < 1e9 ? costMillis : undefined,
  ...replica,
  ...(draining ? { draining } : {}),
  ...(Number.isFinite(ageMillis) ? { stalenessMs: Math.ceil(ageMillis) } : {})
})

/** The latest changes of leaders, of one group or of all and of the agents. */
export const historyReport = Effect.fnUntraced(function* ({
  group,
  limit
}: {
  readonly group: string | undefined
  readonly limit: number
}) {
  const { history } = yield* Groups
  const known = (yield* history.all).filter((change) => group === undefined || change.group === group)
  const changes = yield* Effect.forEach(known.slice(-limit), ({ atMillis, ...change }) =>
    Effect.map(wallTime(atMillis), (at) => ({ at, ...change }))
  )
  return { schema: "history/v1", node: (yield* Membership).self, changes } satisfies HistoryReport
})

/** When the oldest observation in the answer began. */
export const asOfObservations = Effect.fnUntraced(function* (observations: ReadonlyArray<AgentObservation>) {
  const nowMillis = yield* monotonicMillis
  const telling = observations.filter((observation, index) => index === 0 || !isBlank(observation))
  return yield* wallTime(Math.min(nowMillis, ...telling.map(({ seenAtMillis }) => seenAtMillis)))
})

/** A monotonic time of this node, as reports write it. */
const wallTime = Effect.fnUntraced(function* (atMillis: number) {
  const ageMillis = (yield* monotonicMillis) - atMillis
  return DateTime.formatIso(DateTime.subtract(yield* DateTime.now, { milliseconds: ageMillis }))
})
