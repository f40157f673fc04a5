/** The agent at a glance, and what is wrong with its surroundings. */
import type { Finding } from "@coterie/election"
import { type Member, Membership, type MemberState } from "@coterie/membership"
import { Duration, Effect } from "effect"

import { jsonAnswer } from "../../api/jsonAnswer.ts"
import { asOf } from "../../api/responses.ts"
import { serve } from "../../api/Routes.ts"
import { CurrentConfig } from "../../config/CurrentConfig.ts"
import type { LivenessCheck } from "../../core/liveness.ts"
import { sentencesOf } from "../../core/sentencesOf.ts"
import { Health } from "../../Health.ts"
import { voterIds } from "../../peers/agents/core/ownList.ts"
import { awaitsChange, isUnlisted } from "../../peers/agents/keepList.ts"
import { PeerNetwork } from "../../peers/PeerNetwork.ts"
import { ProgramVersion } from "../../version.ts"
import { AgentElection } from "../election/AgentElection.ts"
import { noLeaderRule } from "../election/core/leaderless.ts"
import { missingLeader } from "../election/missingLeader.ts"
import { quorumNow } from "../election/quorumNow.ts"
import { reportRivalLeaders } from "../election/rivalLeaders.ts"
import { isTaken, statusApi, statusSchema } from "./api.ts"
import { resolveWithCauses } from "./core/causes.ts"
import { agentDown, notListed, stalled } from "./core/rules.ts"
import type { StatusReport } from "./responses.ts"
import { Status } from "./Status.ts"
import { featureLines, type StatusField } from "./StatusField.ts"

/** Serves the status with these fields of features. */
export const serveStatus = Effect.fnUntraced(function* (fields: ReadonlyArray<StatusField>) {
  const services = yield* Effect.context<AgentElection | Membership | PeerNetwork | Status>()
  const status = yield* Status
  // The feature `groups` replaces the first source, and only that.
  yield* status.reportFindings("agents", { read: Effect.provideContext(agentProblems, services) })
  yield* status.reportFindings("agents.list", { read: Effect.provideContext(waitForList, services) })
  yield* reportRivalLeaders
  yield* serve(statusApi(statusSchema(fields)), {
    status: () =>
      Effect.map(reportWith(fields), (report) =>
        jsonAnswer(isTaken(fields, "featureLines") ? report : { ...report, featureLines: featureLines(fields, report) })
      )
  })
})

/** A missing leader, and dead members. */
const agentProblems = Effect.gen(function* () {
  const gone = (yield* (yield* Membership).members).filter(({ state }) => state === "dead" || state === "left")
  const noLeader = yield* missingLeader(gone)
  const retired = yield* (yield* Status).retiredMembers
  const dead = gone.flatMap(({ id, state }) => (state === "dead" && !retired.includes(id) ? [id] : []))
  return {
    findings: [...noLeaderRule.find({ noLeader, running: [] }), ...agentDown.find(dead)]
  }
})

const waitForList = Effect.gen(function* () {
  const retired = yield* (yield* Status).retiredMembers
  const { agents } = yield* PeerNetwork
  const { self } = agents.part
  const waits = awaitsChange(agents) && !retired.includes(self)
  return { findings: notListed.find(waits ? [self] : []) }
})

/** The others reject an agent that their list lacks, so healthy machines seem dead to it. */
const unlistedAsCause = (found: ReadonlyArray<Finding>): ReadonlyArray<Finding> => {
  const cause = found.find(({ code }) => code === notListed.code)
  const explainsAll = found.map(({ code }) => code).filter((code) => code !== stalled.code)
  return cause === undefined ? [] : [{ ...cause, explainsAll }]
}

const reportWith = Effect.fnUntraced(function* (declared: ReadonlyArray<StatusField>) {
  const config = yield* CurrentConfig
  const health = yield* Health
  const status = yield* Status
  const [fields, reports] = yield* Effect.all(
    [status.fields, Effect.forEach(yield* status.sources, ({ read }) => read, { concurrency: "unbounded" })],
    { concurrency: 2 }
  )
  const checks = yield* health.liveness
  const found = [...stalled.find(checks), ...[...reports, fields].flatMap((report) => report.findings)]
  const causes = isUnlisted((yield* PeerNetwork).agents)
    ? unlistedAsCause(found)
    : reports.flatMap(({ causesOf }) => causesOf?.(found) ?? [])
  const { findings, muted } = resolveWithCauses(causes, found, yield* status.mutedCodes)
  const { notes, problems } = sentencesOf(findings, muted)
  return {
    schema: "status/v1",
    status: yield* overall(health, checks, problems),
    cluster: config.cluster,
    node: config.node.id,
    version: yield* ProgramVersion,
    asOf: reports.flatMap((report) => report.asOf ?? []).toSorted()[0] ?? (yield* asOf),
    uptimeMs: Duration.toMillis(yield* health.uptime),
    problems,
    notes,
    findings: isTaken(declared, "findings") ? undefined : findings,
    unchecked: isTaken(declared, "unchecked") ? undefined : reports.flatMap(({ unchecked = [] }) => unchecked),
    membership: {
      mode: config.membership.mode,
      ...countStates(yield* (yield* Membership).members, yield* status.retiredMembers)
    },
    election: yield* electionReport,
    ...fields.values
  } satisfies StatusReport
})

/** The agent at a glance. */
export const statusReport = reportWith([])

const electionReport = Effect.gen(function* () {
  const config = yield* CurrentConfig
  const { election } = yield* AgentElection
  if (election === undefined) return undefined
  const { leader, term } = yield* election.leadership
  const isLeader = yield* election.isLeader
  const quorum = yield* quorumNow(election)
  const { list } = (yield* PeerNetwork).agents.current()
  const voters = list.voters.length > 0 ? voterIds(list) : undefined
  return { strategy: config.election.strategy, leader, isLeader, term, quorum, voters }
})

/** A decommissioned agent is not missed. */
const countStates = (all: ReadonlyArray<Member>, retired: ReadonlyArray<string>) => {
  const members = all.filter(({ id, state }) => state === "alive" || !retired.includes(id))
  const count = (wanted: MemberState) => members.filter(({ state }) => state === wanted).length
  return { alive: count("alive"), suspect: count("suspect"), dead: count("dead"), left: count("left") }
}

const overall = Effect.fnUntraced(function* (
  health: Health["Service"],
  checks: ReadonlyArray<LivenessCheck>,
  problems: ReadonlyArray<string>
) {
  if (!checks.every(({ ok }) => ok)) return "failed"
  if ((yield* health.startup) !== undefined) return "starting"
  if ((yield* health.drainState)._tag !== "Serving") return "draining"
  return problems.length === 0 ? "ok" : "degraded"
})
