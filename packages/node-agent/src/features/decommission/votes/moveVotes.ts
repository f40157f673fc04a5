/**
 * On a platform, the agents' leader gives the vote of a failed agent to a spare.
 *
 * Only some agents vote in their own election, and without a majority of those no leader repairs any group. Say n1, n2
 * and n3 vote, and n4 does not. n3 dies, and its replicas are replaced. If its vote stayed, the loss of n2 a month
 * later would stop all repairs, however many machines were left.
 *
 * So once n3 has been dead, unable to write or without its state directory for `replaceAfter`, the leader n1 has n4
 * store its appointment as a spare. It then changes the list of voters twice (`changeList.ts`): n3 goes, and n4 is
 * added. In the other order, the list would need three of its four voters while n3 is dead, and the loss of the spare
 * would cost the majority. If n3 returns, it is an agent without a vote.
 *
 * What must hold:
 *
 * - A failed voter goes only when a fit spare has responded, the working voters are a majority, and every living agent
 *   can follow the change. Otherwise the vote stays, and `obstacle` says why. A voter that a restart or a decommission
 *   is working on is left alone.
 * - A move that has begun is finished first, even during a pause. The list stores the wanted number of voters, so any
 *   later leader sees the vacancy.
 * - The leader's timers survive the new term that each change begins, but not a time in which this agent did not lead.
 *   Only a voter that cannot write reports how long it has been failing.
 * - A spare may have to come from a zone that holds too many votes. That vote moves on once an agent in a better zone
 *   has been up for `replaceAfter`. All voters work then, so the new one is added first.
 *
 * `core/nextVoteStep.ts` decides, and `candidacy.ts` is the part of the other agents.
 */
import type { Election } from "@coterie/election"
import { Membership, monotonicMillis } from "@coterie/membership"
import { Effect } from "effect"

import { crowdedZone } from "../../../core/crowdedZone.ts"
import { type AgentList, hasVacancy, voterIds } from "../../../peers/agents/core/ownList.ts"
import { gather } from "../../../peers/gather.ts"
import { isDraining } from "../../../peers/memberLabels.ts"
import { PeerNetwork } from "../../../peers/PeerNetwork.ts"
import { hasLeft, isUnderWay } from "../../drain/intents/Operation.ts"
import { namesInTurn } from "../../drain/intents/Turn.ts"
import { Overrides } from "../../drain/Overrides.ts"
import { changeList, livingMembers } from "../changeList.ts"
import type { ListChanges } from "../core/nextList.ts"
import type { OperationStore } from "../OperationStore.ts"
import type { Candidacy } from "./candidacy.ts"
import { nextVoteStep, type VoteObstacle } from "./core/nextVoteStep.ts"

export type VoteMover = ReturnType<typeof makeVoteMover>

export const makeVoteMover = (store: OperationStore, election: Election["Service"], candidacy: Candidacy) => {
  let failingSince = new Map<string, number>()
  let upSince = new Map<string, number>()
  let obstacle: VoteObstacle | undefined
  let nextPollMillis = -Infinity
  const pollMillis = () => {
    const millis = candidacy.replaceAfterMillis()
    return millis === undefined ? Infinity : Math.min(30_000, Math.max(1000, millis / 10))
  }
  const forget = () => {
    failingSince = new Map()
    upSince = new Map()
    obstacle = undefined
  }
  const nextStep = Effect.fnUntraced(function* (replaceAfterMillis: number) {
    const { list } = (yield* PeerNetwork).agents.current()
    const failures = yield* failuresOf(voterIds(list), candidacy)
    const now = yield* monotonicMillis
    failingSince = new Map(failures.map(({ forMillis, id }) => [id, failingSince.get(id) ?? now - forMillis]))
    upSince = new Map((yield* livingMembers).map((id) => [id, upSince.get(id) ?? now]))
    const lasting = (all: typeof upSince) =>
      [...all].flatMap(([id, since]) => (now - since >= replaceAfterMillis ? id : []))
    const times = {
      failing: [...failingSince.keys()],
      overdue: lasting(failingSince),
      steady: lasting(upSince)
    }
    if (times.overdue.length === 0 && (yield* isAsWanted(list))) return undefined
    return nextVoteStep({ leader: election.self, list, ...times, ...(yield* survey(store, candidacy)) })
  })
  return {
    /** Takes the next step, if there is one, and returns whether there was. */
    step: Effect.gen(function* () {
      const replaceAfterMillis = candidacy.replaceAfterMillis()
      const now = yield* monotonicMillis
      if (replaceAfterMillis === undefined) forget()
      if (replaceAfterMillis === undefined || now < nextPollMillis) return false
      const step = yield* nextStep(replaceAfterMillis)
      obstacle = step?._tag === "Blocked" ? step : undefined
      // The resignation ends this work, and so must not be part of it.
      if (step?._tag === "Resign") yield* Effect.forkDetach(Effect.ignore(election.resign))
      const isMoving =
        step?._tag === "Move" && (yield* changeList(store, changesFor(step, [...failingSince.keys()], candidacy)))
      if (!isMoving) nextPollMillis = now + pollMillis() / 2
      return isMoving
    }),
    isOn: () => candidacy.replaceAfterMillis() !== undefined,
    /** How soon `step` should run again. */
    pollMillis,
    obstacle: () => obstacle,
    /** Restarts the timers. A voter may have worked while this agent did not lead. */
    forget
  }
}

/** Whether the voters are as many as wanted, and as well spread as before any move. It asks nobody. */
const isAsWanted = Effect.fnUntraced(function* (list: AgentList) {
  if (list.moved === undefined) return true
  const zones = new Map((yield* (yield* Membership).members).map(({ id, metadata }) => [id, metadata["zone"]]))
  const crowded = crowdedZone(
    voterIds(list).map((id) => zones.get(id)),
    [...zones.values()]
  )
  return list.voters.length === list.moved.wanted && crowded === undefined
})

/**
 * The voters that are dead, cannot write, or have lost their state directory. `forMillis` is 0 unless the voter knows
 * better.
 */
const failuresOf = Effect.fnUntraced(function* (voters: ReadonlyArray<string>, { ask }: Candidacy) {
  const living = yield* livingMembers
  const { answers } = yield* gather(
    voters.filter((id) => living.includes(id)),
    ask
  )
  return [
    ...voters.filter((id) => !living.includes(id)).map((id) => ({ id, forMillis: 0 })),
    ...answers
      .filter(({ value }) => !value.votes || value.unwritableMillis !== undefined)
      .map(({ agent, value }) => ({ id: agent, forMillis: value.unwritableMillis ?? 0 }))
  ]
})

/** Asks every living member, and reads what operators have decided. */
const survey = Effect.fnUntraced(function* (store: OperationStore, { ask }: Candidacy) {
  const { answers, silent } = yield* gather(yield* livingMembers, ask)
  const members = new Map((yield* (yield* Membership).members).map((member) => [member.id, member]))
  const { drained, paused } = yield* (yield* Overrides).latest()
  const operations = yield* store.read
  const candidates = answers.map(({ agent: id, value: { isSpare, isWilling, unwritableMillis } }) => {
    const metadata = members.get(id)?.metadata ?? {}
    const isDrained = drained.includes(id) || isDraining({ metadata })
    return {
      id,
      zone: metadata["zone"],
      isSpare,
      isFit: isWilling && unwritableMillis === undefined && !isDrained
    }
  })
  const busy = [
    ...namesInTurn(yield* store.restart.read),
    ...operations.filter(hasLeft).map(({ node }) => node),
    ...operations.filter(isUnderWay).flatMap(({ node, replacement }) => [node, replacement?.name ?? node])
  ]
  return { candidates, unreachable: silent.map(({ agent }) => agent), busy, isPaused: paused !== null }
})

/**
 * Undefined unless the spare has stored its appointment. Failing voters are not asked, so they don't count towards the
 * new majority.
 */
const changesFor = Effect.fnUntraced(function* (
  { spare, voter }: Readonly<Record<"spare" | "voter", string | undefined>>,
  failing: ReadonlyArray<string>,
  { appoint }: Candidacy
) {
  const { agents, agentsExchange: exchange } = yield* PeerNetwork
  const spares = spare === undefined ? [] : [spare]
  if (exchange === undefined || !(yield* Effect.isSuccess(Effect.forEach(spares, appoint)))) return undefined
  const { list } = agents.current()
  const asked = [...voterIds(list).filter((id) => !failing.includes(id)), ...spares]
  const { answers } = yield* gather(asked, (agent) => exchange.reportOf(agent))
  const reports = new Map(answers.map(({ agent, value }) => [agent, value]))
  if (!spares.every((id) => reports.has(id))) return undefined
  const extra = voter === undefined && !hasVacancy(list) ? spare : undefined
  return {
    leader: agents.part.self,
    reports,
    failed: voter,
    extra,
    leaving: [],
    newcomers: spares
      .filter((id) => !list.peers.some((peer) => peer.id === id))
      .map((id) => ({ id, address: reports.get(id)?.address })),
    living: [],
    votersMax: (list.moved?.wanted ?? list.voters.length) + Number(extra !== undefined)
  } satisfies ListChanges
})
