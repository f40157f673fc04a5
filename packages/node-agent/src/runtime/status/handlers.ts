/** The agent at a glance, and what is wrong with its surroundings. */
import { type Member, Membership, type MemberState } from "@coterie/membership"
import { Duration, Effect } from "effect"

import { jsonAnswer } from "../../api/jsonAnswer.ts"
import { asOf } from "../../api/responses.ts"
import { serve } from "../../api/Routes.ts"
import { Health } from "../../Health.ts"
import { version } from "../../version.ts"
import { needsChange } from "../agents/core/ownList.ts"
import { PeerNetwork } from "../cluster/PeerNetwork.ts"
import { CurrentConfig } from "../CurrentConfig.ts"
import { AgentElection } from "../election/AgentElection.ts"
import { leaderless } from "../election/core/leaderless.ts"
import { missingLeader } from "../election/missingLeader.ts"
import { quorumNow } from "../election/quorumNow.ts"
import { type LivenessCheck, livenessProblems } from "../health/core/liveness.ts"
import { isTaken, statusApi, statusSchema } from "./api.ts"
import type { StatusReport } from "./responses.ts"
import { Status } from "./Status.ts"
import { featureLines, type StatusField } from "./StatusField.ts"

/** Serves the status with these fields of features. */
export const serveStatus = Effect.fnUntraced(function* (fields: ReadonlyArray<StatusField>) {
  const services = yield* Effect.context<AgentElection | Membership | PeerNetwork | Status>()
  yield* (yield* Status).reportProblems("agents", { read: Effect.provideContext(agentProblems, services) })
  yield* serve(statusApi(statusSchema(fields)), {
    status: () =>
      Effect.map(reportWith(fields), (report) =>
        jsonAnswer(
          isTaken(fields, "featureLines") ? report : { ...report, featureLines: featureLines(fields, report) }
        )
      )
  })
})

const notAdded = (id: string): string =>
  `agent ${id} is waiting for its place in the agents' list; if that lasts, set decommission.enabled on every agent, upgrade those of earlier releases, and check that ${id} is not decommissioned or running twice`

/** A missing leader, dead members, and a wait to be added. */
const agentProblems = Effect.gen(function* () {
  const gone = (yield* (yield* Membership).members).filter(
    ({ state }) => state === "dead" || state === "left"
  )
  const noLeader = yield* missingLeader(gone)
  const retired = yield* (yield* Status).retiredMembers
  const { agents, swim } = yield* PeerNetwork
  const { self } = agents.part
  const waits = needsChange(agents.part, agents.current(), swim === undefined) && !retired.includes(self)
  return {
    problems: [
      ...(waits ? [notAdded(self)] : []),
      ...(noLeader === undefined ? [] : leaderless(noLeader, [])),
      ...gone.flatMap(({ id, state }) =>
        state === "dead" && !retired.includes(id) ? [`agent ${id} is dead: start it`] : []
      )
    ]
  }
})

const reportWith = Effect.fnUntraced(function* (declared: ReadonlyArray<StatusField>) {
  const config = yield* CurrentConfig
  const health = yield* Health
  const status = yield* Status
  const [fields, findings] = yield* Effect.all(
    [status.fields, Effect.forEach(yield* status.sources, ({ read }) => read, { concurrency: "unbounded" })],
    { concurrency: 2 }
  )
  const checks = yield* health.liveness
  const problems = [...livenessProblems(checks), ...[...findings, fields].flatMap((found) => found.problems)]
  const notes = findings.flatMap((found) => found.notes ?? [])
  return {
    schema: "status/v1",
    status: yield* overall(health, checks, problems),
    cluster: config.cluster,
    node: config.node.id,
    version,
    asOf: findings.flatMap((found) => found.asOf ?? []).toSorted()[0] ?? (yield* asOf),
    uptimeMs: Duration.toMillis(yield* health.uptime),
    problems,
    notes: findings.some((found) => found.notes !== undefined) ? notes : undefined,
    findings: isTaken(declared, "findings") ? undefined : findings.flatMap((found) => found.findings ?? []),
    unchecked: isTaken(declared, "unchecked")
      ? undefined
      : findings.flatMap((found) => found.unchecked ?? []),
    membership: { mode: config.membership.mode, ...countStates(yield* (yield* Membership).members) },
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
  return { strategy: config.election.strategy, leader, isLeader, term, quorum }
})

const countStates = (members: ReadonlyArray<Member>) => {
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
