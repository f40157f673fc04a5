/** The next step of a restart, from its request and a fresh view. It is the same with and without agents. */
import type { Finding, ReplicaGroup } from "@coterie/election"
import { fewOf, groupName, settled, whyMayNotLead } from "@coterie/election/rules"

import { unresolvedHosts } from "../../../engines/core/hosts.ts"
import { ranksFirst, titleOf } from "../../../engines/core/leadership.ts"
import { lostFollowers } from "../../../engines/core/mayLead.ts"
import { handoverOf, unreadFacts } from "../../../engines/core/unreadFacts.ts"
import type { Move } from "../../../engines/HandOver.ts"
import { unrestoredSettings, unsafeSettings } from "./changedSettings.ts"
import { checkData } from "./checkData.ts"
import { atBest } from "./foresee.ts"
import { knownFaults, waitedMillis } from "./knownFaults.ts"
import { newFaults } from "./newFaults.ts"
import { type PlannedTurn, planTurns } from "./planTurns.ts"
import { hasRestarted } from "./progress.ts"
import type { RestartRequest, TurnResult, Sample, Turn, View } from "./RestartRequest.ts"

/**
 * What to do now. `Refuse`: waiting would not help. `Abort`: the command has done what it must not. `Lost`: data is
 * missing.
 */
export type RestartStep =
  | {
      readonly _tag: "Wait" | "Refuse" | "Abort" | "Lost"
      readonly reasons: ReadonlyArray<string>
      /** What the diagnosis knows about a node that is overdue. */
      readonly causes?: ReadonlyArray<Finding>
    }
  | { readonly _tag: "Begin" | "Run"; readonly turn: PlannedTurn }
  | { readonly _tag: "HandOver" | "HandBack"; readonly moves: ReadonlyArray<Move> }
  | { readonly _tag: "EndTurn" | "Done" }

const wait = (...reasons: ReadonlyArray<string>): RestartStep => ({ _tag: "Wait", reasons })

/** `Run` comes only for a view on which `okToStop` says yes, apart from what the operator accepts. */
export const nextStep = (request: RestartRequest, view: View): RestartStep => {
  const { left, result, turn } = request
  if (turn !== undefined && result !== undefined) return awaitReturn(turn, result, request.samples ?? [], view)
  const worse = turn === undefined && request.hasTakenTurn === true ? compare(request, view) : undefined
  return worse ?? (left.length === 0 ? handBack(request, view) : approachTurn(request, view))
}

const approachTurn = (request: RestartRequest, view: View): RestartStep => {
  const { left, turn } = request
  const missing = left.filter((name) => !view.nodes.some((node) => node.name === name))
  if (missing.length > 0) return wait(`the engine does not list ${fewOf(missing)}`)
  const plan = planTurns(request, view)
  const blockers = blockersOf(plan)
  const lasting = [
    ...unrestoredSettings(request, view.reading),
    ...unplaced(request, view),
    ...unwatchable(request, view),
    ...(blockers.length === 0 ? [] : lastingBlockers(request, view))
  ]
  if (lasting.length > 0) return { _tag: "Refuse", reasons: [...lasting, ...scopeAdvice(request, plan)] }
  if (view.obstacle !== undefined) return wait(view.obstacle)
  const [next] = plan
  // The first turn begins only when all can follow. Later, a passing state holds up only the turns that it concerns.
  if (next === undefined || (!hasBegun(request) && blockers.length > 0)) return wait(...blockers)
  if (next.reasons.length > 0) return wait(...blockersOf([next]))
  if (turn === undefined) return { _tag: "Begin", turn: next }
  return next.moves.length > 0 ? { _tag: "HandOver", moves: next.moves } : { _tag: "Run", turn: next }
}

/** Undefined if the cluster is no worse than at the start. */
const compare = (request: RestartRequest, { reading }: View): RestartStep | undefined => {
  const faults = newFaults(request, reading)
  const unsafe = unsafeSettings(request, reading)
  if (faults.length === 0) return unsafe.length === 0 ? undefined : { _tag: "Abort", reasons: unsafe }
  const lasting = faults.filter(({ hasLasted }) => hasLasted)
  if (lasting.length === 0) return wait(...faults.map(({ sentence }) => `new since the restart began: ${sentence}`))
  const reasons = lasting.map(({ sentence, waiver }) =>
    [`new since the restart began: ${sentence}`, waiver ?? []].flat().join("; ")
  )
  const wayOut = `fix this before you go on, because the next run takes it for an old problem; if a new setting has caused it, correct the setting and restart ${fewOf(request.done)} again`
  return { _tag: "Abort", reasons: [...reasons, wayOut, ...unsafe] }
}

const hasBegun = ({ done, turn }: RestartRequest): boolean => done.length > 0 || turn !== undefined

/** What waiting would not clear. A fact that was readable at the start is worth waiting for. */
const lastingBlockers = (request: RestartRequest, view: View): ReadonlyArray<string> =>
  blockersOf(planTurns(hasBegun(request) ? { ...request, acceptsUnchecked: true } : request, atBest(view)))

/** Each reason once, with the turns that it holds up. */
const blockersOf = (plan: ReadonlyArray<PlannedTurn>): ReadonlyArray<string> => {
  const all = plan.flatMap(({ members, reasons }) => reasons.map((reason) => ({ members, reason })))
  return Array.from(
    Map.groupBy(all, ({ reason }) => reason),
    ([reason, same]) => `not ok to stop ${fewOf(same.flatMap(({ members }) => members))}: ${reason}`
  )
}

const scopeAdvice = ({ by }: RestartRequest, plan: ReadonlyArray<PlannedTurn>): ReadonlyArray<string> =>
  plan.some(({ members, reasons }) => members.length > 1 && reasons.length > 0)
    ? [
        `each turn stops a whole ${by}; if the command can stop a single node, use {node} or {port} in it, and --by node`
      ]
    : []

/** A member of unknown place may stop in any turn. */
const unplaced = ({ by, left }: RestartRequest, { nodes, reading }: View): ReadonlyArray<string> => {
  const unknown = nodes.filter(
    (node) => by !== "node" && node[by] === undefined && (node.answers || left.includes(node.name))
  )
  return [
    ...(unknown.length === 0 ? [] : [`the ${by} of ${fewOf(unknown.map(({ name }) => name))} is not known`]),
    ...(by === "host" ? unresolvedHosts(reading.members) : [])
  ].map((doubt) => `${doubt}; restart by node`)
}

/** The restart would run its command for such a node, and then wait for it in vain. */
const unwatchable = (request: RestartRequest, { reading }: View): ReadonlyArray<string> => {
  if (request.acceptsUnchecked || hasBegun(request)) return []
  const named = reading.members.filter(({ name, silence }) => request.left.includes(name) && silence !== undefined)
  const unchecked = [
    {
      needs: "a route to each node's address",
      among: named.filter(({ isOutOfReach }) => isOutOfReach === true)
    },
    {
      needs: "credentials that each node accepts",
      among: named.filter(({ silence }) => silence?.cause === "login")
    }
  ].map(({ among, needs }) => {
    const stop = among.map(({ name }) => name)
    return { what: `the return of ${fewOf(stop)} after a restart`, needs, blocks: { stop } }
  })
  return unreadFacts({ unchecked }, { stop: request.left })
}

const awaitReturn = (turn: Turn, result: TurnResult, samples: ReadonlyArray<Sample>, view: View): RestartStep => {
  const { before, groups = [], seenDown } = result
  const { nodes, reading } = view
  const pairs = before.map((was) => ({ was, now: nodes.find(({ name }) => name === was.name) }))
  const stray = pairs.find(
    ({ now, was }) => !turn.members.includes(was.name) && now !== undefined && hasRestarted(was.runId, now, false)
  )
  if (stray !== undefined)
    return {
      _tag: "Abort",
      reasons: [
        `${stray.was.name} has restarted, though it was not its turn; check the command, or say with --by what it stops`
      ]
    }
  const reasons = pairs.flatMap(({ now, was: { agent, answers, name, runId } }) => {
    const isNamed = turn.nodes.includes(name)
    if (!isNamed && !(answers && turn.members.includes(name))) return []
    if (now === undefined) return [`the engine does not list ${name}`]
    if (isNamed && now.answers && !hasRestarted(runId, now, seenDown.includes(name)))
      return [
        runId === undefined
          ? `${name} was not seen to stop: it reports no start time, so the command must keep it down for a few seconds`
          : `${name} has not restarted: the same process still answers`
      ]
    if (now.trouble !== undefined) return [now.trouble]
    const primary = primaryLeftBy(name, groups, reading.groups)
    if (primary !== undefined) return [`${name} no longer replicates ${primary}; check its configuration file`]
    if (agent === undefined || now.agent?.isSettled === true) return []
    return [
      `the agent ${agent.id} ${now.agent === undefined ? "does not answer" : "has just started, and does not vote yet"}`
    ]
  })
  const back = pairs.flatMap(({ now, was: { name, runId } }) =>
    now !== undefined &&
    now.trouble === undefined &&
    turn.members.includes(name) &&
    hasRestarted(runId, now, seenDown.includes(name))
      ? [name]
      : []
  )
  const checks = checkData(result, samples, view, back)
  const losses = checks.flatMap(({ lost }) => lost ?? [])
  if (losses.length > 0) return { _tag: "Lost", reasons: losses }
  const open = [...reasons, ...checks.flatMap(({ pending }) => pending ?? [])]
  if (open.length === 0) return { _tag: "EndTurn" }
  const causes = knownFaults(reading, turn.members, waitedMillis(samples, result.endedAtMillis))
  return { _tag: "Wait", reasons: open, causes }
}

const has = ({ copies }: ReplicaGroup, wanted?: string): boolean => copies.some(({ member }) => member === wanted)

/**
 * A replica that has forgotten its primary looks like a sound server of its own. One that was promoted still has it in
 * its group.
 */
const primaryLeftBy = (
  name: string,
  before: ReadonlyArray<ReplicaGroup>,
  now: ReadonlyArray<ReplicaGroup>
): string | undefined => {
  const { leader } = before.find((group) => group.rule === "promotion" && has(group, name)) ?? {}
  const isBack = now.some(
    (group) => group.rule === "promotion" && has(group, name) && (group.leader !== name || has(group, leader))
  )
  return isBack || leader === name ? undefined : leader
}

/** The handovers that would put the leaders back where they were. */
export const displaced = (
  { originalLeaders, unmovable }: RestartRequest,
  { chooserOf, reading }: View
): ReadonlyArray<Move> =>
  reading.groups.flatMap((group) => {
    const to = originalLeaders[titleOf(group)]
    const chooser = chooserOf(group)
    const wouldReturn = chooser === "we" || (chooser === "engine" && ranksFirst(group, to ?? ""))
    const isMovable = wouldReturn && !unmovable.includes(titleOf(group))
    // A full cache with a smaller limit than its successor's would evict keys if it led again.
    const replica = settled(group).copies.find(({ member }) => member === to)
    const canReturn = isMovable && replica?.canLead === true && replica.unfit === undefined
    return to === undefined || to === group.leader || !canReturn ? [] : [{ reading, group, to }]
  })

const handBack = (request: RestartRequest, view: View): RestartStep => {
  const wanted = displaced(request, view)
  if (wanted.length === 0) return { _tag: "Done" }
  const whyNotNow = (move: Move) => [
    ...whyNot(view, move),
    ...(request.acceptsUnchecked ? [] : unreadFacts(view.reading, handoverOf(move.group, move.to)))
  ]
  const moves = wanted.filter((move) => whyNotNow(move).length === 0)
  if (moves.length > 0) return view.obstacle === undefined ? { _tag: "HandBack", moves } : wait(view.obstacle)
  const best = atBest(view)
  const reasons = [...new Set(wanted.flatMap(whyNotNow))]
  return { _tag: wanted.every((move) => whyNot(best, move).length > 0) ? "Refuse" : "Wait", reasons }
}

/** Why the group cannot return in this view. */
const whyNot = ({ draining, reading }: View, move: Move): ReadonlyArray<string> => {
  const group = reading.groups.find((one) => titleOf(one) === titleOf(move.group)) ?? move.group
  return [
    group.leader === undefined ? `${groupName(group)} has no leader` : undefined,
    draining.includes(move.to) ? `${move.to} is draining` : undefined,
    whyMayNotLead(reading, group, move.to),
    ...lostFollowers(reading, group)
  ].filter((reason) => reason !== undefined)
}
