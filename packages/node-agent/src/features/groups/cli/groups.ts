/** Commands that ask a running agent. */
import { Console, Effect, Option, Stream } from "effect"

import {
  DecisionsReport,
  GroupsReport,
  LeaderReport,
  MembersReport,
  StatusReport,
  ToldDecision
} from "../../../api/responses.ts"
import { ask } from "../../../cli/askAgent.ts"
import { CliFailure, exitCode } from "../../../cli/exit.ts"
import { Json } from "../../../cli/options.ts"
import { jsonLine, note, noteMissing, printReport } from "../../../cli/output.ts"
import { describeLeader } from "../../../runtime/election/describeLeadership.ts"
import { StateGroup } from "../api.ts"
import {
  describeDecision,
  describeDecisions,
  describeGroups,
  describeMembers,
  describeMembersWide,
  describeStatus
} from "./describeGroups.ts"

/** `coterie status`: fails with exit code 4 when `failOn` is given and the agent is not well. */
export const showStatus = Effect.fnUntraced(function* (failOn: Option.Option<"degraded">) {
  const status = yield* ask(StateGroup, (agent) => agent.state.status())
  yield* printReport(StatusReport, status, (paint) => describeStatus(status, paint))
  if (Option.isSome(failOn) && status.status !== "ok")
    return yield* new CliFailure({ code: exitCode.degraded, detail: `the agent is ${status.status}` })
})

/** `coterie members`. */
export const showMembers = Effect.fnUntraced(function* (wide: boolean) {
  const members = yield* ask(StateGroup, (agent) => agent.state.members())
  yield* printReport(MembersReport, members, (paint) =>
    (wide ? describeMembersWide : describeMembers)(members, paint)
  )
})

/** `coterie leader`: fails with exit code 3 when nobody leads. */
export const showLeader = Effect.fnUntraced(function* (group: Option.Option<string>) {
  const query = Option.isSome(group) ? { group: group.value } : {}
  const leader = yield* ask(StateGroup, (agent) => agent.state.leader({ query }))
  yield* printReport(LeaderReport, leader, () => describeLeader(leader))
  if (leader.leader === undefined)
    return yield* new CliFailure({
      code: exitCode.unreachable,
      detail:
        leader.group === undefined
          ? "nobody leads the agents; coterie why leader says why"
          : `nobody leads group ${leader.group}; coterie status says why`
    })
})

/** `coterie groups`. */
export const showGroups = Effect.gen(function* () {
  const groups = yield* ask(StateGroup, (agent) => agent.state.groups())
  yield* printReport(GroupsReport, groups, (paint) => describeGroups(groups, paint))
  yield* noteMissing(groups)
  if (groups.error !== undefined)
    return yield* new CliFailure({ code: exitCode.unreachable, detail: groups.error })
  if (groups.engine === undefined)
    yield* note("this agent looks after no engine, and hears of none; set backend.kind in its configuration")
})

/** `coterie decisions`; with `follow` it goes on until it is interrupted or the agent stops. */
export const showDecisions = Effect.fnUntraced(function* (options: {
  readonly limit: number
  readonly follow: boolean
}) {
  if (options.follow) return yield* followDecisions(options.limit)
  const report = yield* ask(StateGroup, (agent) => agent.state.decisions({ query: { limit: options.limit } }))
  yield* printReport(DecisionsReport, report, (paint) => describeDecisions(report.decisions, paint))
  yield* noteMissing(report)
  if (report.decisions.length === 0)
    yield* note("no agent has decided about a leader yet; coterie groups says whether they see an engine")
})

/** One line for each decision, as JSON or for people. */
const followDecisions = Effect.fnUntraced(function* (limit: number) {
  const json = yield* Json
  const decisions = yield* ask(StateGroup, (agent) => agent.state.followDecisions({ query: { limit } }))
  yield* decisions.pipe(
    Stream.mapEffect((decision) =>
      json ? jsonLine("decision/v1", ToldDecision, decision) : Effect.succeed(describeDecision(decision))
    ),
    Stream.runForEach((line) => Console.log(line)),
    Effect.mapError(
      () =>
        new CliFailure({
          code: exitCode.unreachable,
          detail: "the agent ended the stream; is it stopping? Run the command again"
        })
    )
  )
})
