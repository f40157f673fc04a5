/** Serves the routes about groups, and adds groups to the runtime's routes about leaders. */
import { makeSteadyCache } from "@coterie/membership/internal/monotonicCache"
import { Context, Duration, Effect, Ref } from "effect"

import { Caller } from "../../api/Caller.ts"
import { jsonAnswer } from "../../api/jsonAnswer.ts"
import { serve } from "../../api/Routes.ts"
import { CurrentConfig } from "../../config/CurrentConfig.ts"
import { EngineHealth, recentPoll } from "../../engines/EngineHealth.ts"
import { Engines } from "../../engines/Engines.ts"
import { PeerNetwork } from "../../peers/PeerNetwork.ts"
import { AgentElection } from "../../runtime/election/AgentElection.ts"
import { serveLeader, serveLeadership, targetIsDraining, transferLeader } from "../../runtime/election/handlers.ts"
import { Status } from "../../runtime/status/Status.ts"
import { pinOf } from "../drain/core/pins.ts"
import { unpin } from "../drain/decide.ts"
import {
  GroupPinsApi,
  GroupsApi,
  GroupTransferApi,
  loadStoreFields,
  PrimariesApi,
  StepDownApi,
  storeApi
} from "./api.ts"
import type { Neighbour } from "./core/transferRules.ts"
import { Groups, type LocateLeaders } from "./Groups.ts"
import { groupLeaderReport } from "./reports/groupReports.ts"
import { mergeGroups, withDiagnosis } from "./reports/mergedReports.ts"
import { othersAnswers } from "./reports/peerAnswers.ts"
import { historyReport, storeReport } from "./reports/storeReport.ts"
import { GroupsReport } from "./responses.ts"
import { explainPrimaries, isShard, primaryReport, promote, stepDown } from "./transfer/failOver.ts"
import { callersCause, whoDrains } from "./transfer/requests.ts"
import { transferGroup } from "./transfer/transferGroup.ts"

/** Other agents are asked for their groups at most this often, however many ask here. */
const mergedMaxAge = Duration.seconds(1)

/** Serves the routes of `api.ts`. */
export const serveGroups = Effect.gen(function* () {
  const { locateLeaders, report } = yield* Groups
  const locate: LocateLeaders = (rows) => Effect.flatMap(Ref.get(locateLeaders), (current) => current(rows))
  const others = othersAnswers({ schema: GroupsReport, url: "/v1/groups" })
  const { mutedCodes } = yield* Status
  const merge = Effect.map(
    Effect.all([report, others, recentPoll, mutedCodes], { concurrency: "unbounded" }),
    ([own, answers, view, muted]) => withDiagnosis(mergeGroups(own, answers), view.groups, muted)
  )
  const { get: ofAllAgents } = yield* makeSteadyCache(
    Effect.provideContext(
      merge,
      Context.pick(
        CurrentConfig,
        EngineHealth,
        PeerNetwork
      )(yield* Effect.context<CurrentConfig | EngineHealth | PeerNetwork>())
    ),
    mergedMaxAge
  )
  const kinds = yield* Engines
  const { schema } = yield* Effect.promise(() => loadStoreFields(kinds))
  yield* serve(storeApi(schema), { store: () => Effect.map(storeReport, (found) => jsonAnswer(found)) })
  yield* serve(GroupsApi, {
    history: ({ query: { group, limit = 100 } }) =>
      Effect.map(historyReport({ group, limit }), (found) => jsonAnswer(found)),
    groups: Effect.fnUntraced(function* () {
      if ((yield* Caller).via !== undefined) return jsonAnswer(yield* report)
      const all = yield* ofAllAgents
      return jsonAnswer({ ...all, groups: yield* locate(all.groups) })
    })
  })
  yield* serve(GroupTransferApi, {
    transferGroup: Effect.fnUntraced(function* ({ params: { group }, payload }) {
      const wanted = { group, ...payload }
      return (yield* isShard(group)) ? yield* promote(wanted) : yield* transferGroup(wanted)
    })
  })
  yield* serve(StepDownApi, { stepDown: ({ payload }) => stepDown(payload) })
  yield* serve(PrimariesApi, { primaries: ({ query }) => explainPrimaries(query.group) })
  yield* serve(GroupPinsApi, { unpinGroup: ({ params: { group } }) => unpin(pinOf(group)) })
  yield* serveLeader(
    Effect.fnUntraced(function* (group: string) {
      const found = (yield* primaryReport(group)) ?? (yield* groupLeaderReport(group))
      const [located = found] = yield* locate([found])
      return located
    })
  )
  yield* serveLeadership(transferWithCause)
})

/** Transfers the agents' leadership so that the history names who asked. It may follow a drain or an undrain at once. */
const transferWithCause = Effect.fnUntraced(function* (to: string) {
  const isTargetDraining = (members: ReadonlyArray<Neighbour>) =>
    members.some(({ id, isDraining }) => id === to && isDraining)
  const hasElection = (yield* AgentElection).election !== undefined
  if (hasElection && isTargetDraining(yield* whoDrains(isTargetDraining))) return yield* targetIsDraining(to)
  const end = yield* (yield* Groups).handovers.note({ to, cause: yield* callersCause })
  return yield* transferLeader(to).pipe(
    Effect.tap(({ term }) => end({ fromTerm: term })),
    Effect.tapError(() => end(undefined))
  )
})
