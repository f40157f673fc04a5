/** The agent at a glance, and what is wrong with its surroundings. */
import type { Member, MemberState } from "@coterie/membership"
import { DateTime, Duration, Effect, Option, Stream } from "effect"

import { AgentBlocks } from "../../AgentBlocks.ts"
import type { GroupsReport, StatusReport } from "../../api/responses.ts"
import { hasTrouble } from "../../features/groups/core/replicaHealth.ts"
import { situationOf, verdictOn } from "../../features/groups/problems.ts"
import { asOfSights } from "../../features/groups/storeReport.ts"
import { clusterHealth } from "../../features/slots/clusterHealth.ts"
import { valkeySummary } from "../../features/slots/valkeyReport.ts"
import { Health } from "../../Health.ts"
import { version } from "../../version.ts"
import { quorumNow } from "../election/quorumNow.ts"

/** The agent at a glance; `readGroups` gives a recent reading of the engine's groups. */
export const statusReport = Effect.fnUntraced(function* (
  readGroups: Effect.Effect<GroupsReport, never, AgentBlocks>
) {
  const blocks = yield* AgentBlocks
  const { config, locality, membership, store } = blocks
  const [groups, kept, valkey] = yield* Effect.all([readGroups, situationOf(blocks), clusterHealth(blocks)], {
    concurrency: 3
  })
  // The kept situation may be from just before the engine failed. The verdict must not miss what this very answer has seen.
  const isOutdated = hasFailed(groups) && kept.sights.slice(0, 1).every((own) => !hasTrouble(own))
  const situation = isOutdated && store !== undefined ? yield* store.lookAgain : kept
  const problems = (yield* verdictOn(blocks, situation, valkey)).troubles.map(({ sentence }) => sentence)
  const health = yield* Health
  const members = yield* membership.members
  const election = yield* electionReport
  return {
    schema: "status/v1",
    status: yield* overall(health, problems),
    cluster: config.cluster,
    node: config.node.id,
    version,
    asOf: yield* asOfSights(situation.sights),
    uptimeMs: Duration.toMillis(yield* health.uptime),
    problems,
    notes: valkey?.notes.map((sentence) => `valkey: ${sentence}`),
    membership: { mode: config.membership.mode, ...countStates(members) },
    election,
    backend: backendReport(groups),
    valkey: valkey && valkeySummary(valkey.table),
    locality: locality && {
      mode: locality.options.mode,
      policy: locality.options.policy,
      intervalMs: Duration.toMillis(locality.options.interval),
      decisions: (yield* locality.recent).length
    },
    rebalancer: yield* rebalancerReport,
    decided: yield* decidedReport
  } satisfies StatusReport
})

const hasFailed = ({ error, groups }: GroupsReport): boolean =>
  error !== undefined || groups.some((group) => group.error !== undefined)

const electionReport = Effect.gen(function* () {
  const blocks = yield* AgentBlocks
  const { config, election } = blocks
  if (election === undefined) return undefined
  const { leader, term } = yield* election.leadership
  const isLeader = yield* election.isLeader
  const quorum = yield* quorumNow(election, blocks)
  return { strategy: config.election.strategy, leader, isLeader, term, quorum }
})

const decidedReport = Effect.gen(function* () {
  const { decisions } = yield* AgentBlocks
  const heard = yield* Stream.runHead(decisions?.changes ?? Stream.empty)
  if (Option.isNone(heard)) return undefined
  const { drained, paused } = heard.value
  if (drained.length === 0 && paused === null) return undefined
  return {
    drained,
    ...(paused === null ? {} : { pausedUntil: DateTime.formatIso(DateTime.makeUnsafe(paused.untilMillis)) })
  }
})

const rebalancerReport = Effect.gen(function* () {
  const { balance, config, rebalancer } = yield* AgentBlocks
  if (balance === undefined)
    return rebalancer && { intervalMs: Duration.toMillis(rebalancer.options.interval) }
  const latest = yield* balance.latest
  return {
    intervalMs: Duration.toMillis(config.rebalancer.interval),
    mode: balance.mode,
    wanted: latest?.plan.moves.length
  }
})

const countStates = (members: ReadonlyArray<Member>) => {
  const count = (wanted: MemberState) => members.filter(({ state }) => state === wanted).length
  return { alive: count("alive"), suspect: count("suspect"), dead: count("dead"), left: count("left") }
}

const overall = Effect.fnUntraced(function* (health: Health["Service"], problems: ReadonlyArray<string>) {
  if (!(yield* health.liveness).every(({ ok }) => ok)) return "failed"
  if ((yield* health.startup) !== undefined) return "starting"
  if ((yield* health.drainState)._tag !== "Serving") return "draining"
  return problems.length === 0 ? "ok" : "degraded"
})

const backendReport = ({ engine, groups }: GroupsReport): StatusReport["backend"] =>
  engine === undefined
    ? undefined
    : {
        engine,
        groups: groups.length,
        ledHere: groups.filter(({ leader, self }) => leader !== undefined && leader === self).length,
        leaderless: groups.filter(({ error, leader }) => error === undefined && leader === undefined).length,
        unreadable: groups.filter(({ error }) => error !== undefined).length
      }
