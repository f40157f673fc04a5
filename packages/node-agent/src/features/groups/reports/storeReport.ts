/** Builds the API's report about the whole engine. */
import type { ReplicaGroup } from "@coterie/election"
import { Membership, monotonicMillis } from "@coterie/membership"
import { DateTime, Effect, Ref } from "effect"

import { NotThere } from "../../../api/problems.ts"
import { countVoters } from "../../../engines/core/survival.ts"
import { EngineHealth, findingsOf } from "../../../engines/EngineHealth.ts"
import {
  nodesOfReplica,
  type PolledGroup,
  type PolledReplica,
  replicaReport
} from "../../../engines/groups/core/polledGroups.ts"
import type { AgentObservation } from "../../../engines/groups/Observation.ts"
import { Overrides } from "../../drain/Overrides.ts"
import { isBlank } from "../core/watchPace.ts"
import { Groups } from "../Groups.ts"
import type { HistoryReport, StoreReplica, StoreReport } from "../responses.ts"

/**
 * Every group, replica and member, with the fields of the engines. Fails with `NotThere` when this agent knows no
 * engine.
 */
export const storeReport = Effect.gen(function* () {
  const { members, self } = yield* Membership
  const { replicaAges, storeFields } = yield* Groups
  const health = yield* EngineHealth
  const [{ groups, observations }, reports, fields] = yield* Effect.all(
    [
      health.poll({ maxAge: "now" }),
      health.inspect(),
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
  const agents = observations.filter((one) => one.groups.length > 0).map(({ agent }) => agent)
  const ages = yield* (yield* Ref.get(replicaAges))?.(agents) ?? Effect.undefined
  const storeReplica = (group: PolledGroup, replica: PolledReplica): StoreReplica => {
    const ageMillis = Math.min(...replica.agents.map((agent) => ages?.get(agent)?.get(group.name) ?? Infinity))
    return {
      writeMs: replica.costMillis,
      ...replicaReport(group, replica),
      detail: replica.detail,
      agents: replica.agents,
      ...(nodesOf(replica).some((node) => draining.has(node)) && { draining: true }),
      ...(Number.isFinite(ageMillis) && { stalenessMs: Math.ceil(ageMillis) })
    }
  }
  const replication = reports.flatMap(({ reading }) => replicationOf(reading.groups))
  return {
    schema: "store/v1",
    node: self,
    asOf: yield* asOfObservations(observations),
    groups: groups.map((group) => {
      const { copies, leader, name, term } = group
      const { alive, needed } = countVoters(group)
      return { group: name, leader, term, alive, needed, replicas: copies.map((one) => storeReplica(group, one)) }
    }),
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
