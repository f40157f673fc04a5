/** The whole store in the shape of the API. */
import { monotonicMillis } from "@coterie/membership"
import { DateTime, Effect } from "effect"

import { AgentBlocks } from "../AgentBlocks.ts"
import { countVoters } from "../core/store/groupVerdict.ts"
import type { GroupView, ReplicaView } from "../core/store/storeView.ts"
import { isBlank } from "../core/store/watchPace.ts"
import type { AgentSight } from "../store/StoreSight.ts"
import { NotThere } from "./problems.ts"
import type { HistoryReport, StoreReplica, StoreReport } from "./storeResponses.ts"

/** Every group and replica. Fails with `NotThere` when this agent looks after no engine and no other does. */
export const storeReport = Effect.gen(function* () {
  const { config, store } = yield* AgentBlocks
  const { groups, sights } = yield* store?.situation ?? Effect.succeed({ groups: [], sights: [] })
  if (groups.length === 0 && sights.every(({ trouble }) => trouble === undefined))
    return yield* new NotThere({ detail: "no agent looks after an engine; set backend.kind" })
  return {
    schema: "store/v1",
    node: config.node.id,
    asOf: yield* asOfSights(sights),
    groups: groups.map(groupReport)
  } satisfies StoreReport
})

const groupReport = (view: GroupView): StoreReport["groups"][number] => {
  const { group, leader, replicas, term } = view
  const { alive, needed } = countVoters(view)
  return { group, leader, term, alive, needed, replicas: replicas.map(replicaReport) }
}

const replicaReport = ({ costMillis, ...replica }: ReplicaView): StoreReplica => ({
  writeMs: costMillis,
  ...replica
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
