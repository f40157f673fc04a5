/**
 * Plans the remaining turns. Each is planned on the reading that is predicted after the earlier turns and its own
 * handovers.
 */
import type { EngineReading, ReplicaGroup } from "@coterie/election"
import { fewOf, groupName, whyMayNotLead, whyPassedOver } from "@coterie/election/rules"

import { afterHandOvers, titleOf } from "../../../engines/core/leadership.ts"
import { lostFollowers } from "../../../engines/core/mayLead.ts"
import { okToStop } from "../../../engines/core/okToStop.ts"
import { groupNames, votersOf } from "../../../engines/core/survival.ts"
import { handoverOf, unreadFacts, waiveUnread } from "../../../engines/core/unreadFacts.ts"
import type { Move } from "../../../engines/HandOver.ts"
import { turnPlaceOf } from "./commandsFor.ts"
import { afterReturn } from "./foresee.ts"
import { inOrder } from "./progress.ts"
import type { RestartRequest, Turn, View } from "./RestartRequest.ts"

/** A turn, and what it takes. */
export interface PlannedTurn extends Turn {
  readonly moves: ReadonlyArray<Move>
  /** Why it may not run. */
  readonly reasons: ReadonlyArray<string>
  /** What clients will notice. */
  readonly notes: ReadonlyArray<string>
  /** The titles of the groups whose data may be lost. */
  readonly forfeited: ReadonlyArray<string>
}

/** The turns in their order. Those that nothing would clear come last, with their reasons. */
export const planTurns = (request: RestartRequest, view: View): ReadonlyArray<PlannedTurn> => {
  const turns = turnsOf(request, view)
  const next = firstClear(request, view, turns)
  if (next === undefined) return turns.map((turn) => planTurn(request, view, turn))
  const left = request.left.filter((name) => !next.nodes.includes(name))
  const reading = afterReturn(afterHandOvers(view.reading, next.moves), next.nodes)
  const nodes = view.nodes.map((node) => ({
    ...node,
    leadCount: reading.groups.filter(({ leader }) => leader === node.name).length
  }))
  return [
    next,
    ...planTurns({ ...request, left, turn: undefined, interrupted: undefined }, { ...view, nodes, reading })
  ]
}

export const countTurns = ({ by }: RestartRequest, { nodes }: View, names: ReadonlyArray<string>): number => {
  const places = new Map(nodes.map((node) => [node.name, turnPlaceOf(node, by)]))
  return new Set(names.map((name) => places.get(name) ?? name)).size
}

const firstClear = (request: RestartRequest, view: View, turns: ReadonlyArray<Turn>): PlannedTurn | undefined => {
  const isBound = request.turn !== undefined || request.interrupted !== undefined
  for (const turn of isBound ? turns.slice(0, 1) : turns) {
    const planned = planTurn(request, view, turn)
    if (planned.reasons.length === 0) return planned
  }
  return undefined
}

/**
 * Unwell nodes come first, then those that lead least: a replica can follow an older primary, but not always a newer
 * one.
 */
export const turnsOf = ({ by, interrupted, left, turn }: RestartRequest, { nodes }: View): ReadonlyArray<Turn> => {
  const places = Map.groupBy(nodes, (node) => turnPlaceOf(node, by))
  const weighed = [...places.values()].flatMap((together) => {
    const leadCount = together.reduce((sum, node) => sum + node.leadCount, 0)
    return together.map((node) => ({ ...node, leadCount }))
  })
  const first = turn?.nodes[0] ?? interrupted
  const ordered = inOrder(weighed, { left, started: first === undefined ? undefined : { node: first } })
  return Array.from(
    Map.groupBy(ordered, (node) => turnPlaceOf(node, by)),
    ([place, named]) => ({
      nodes: named.map(({ name }) => name),
      members: (places.get(place) ?? []).map(({ name }) => name)
    })
  )
}

const planTurn = (request: RestartRequest, view: View, turn: Turn): PlannedTurn => {
  const { members } = turn
  const { moves, stuck } = chooseMoves(request, view, members)
  const moved = afterHandOvers(view.reading, moves)
  const after = request.acceptsUnchecked ? waiveUnread(moved) : moved
  const alone = after.groups.filter((group) => isAlone(group, members))
  const verdict = okToStop(after, members, alone)
  const {
    away = [],
    doubtful = [],
    lost = []
  } = Object.groupBy(
    alone.filter(({ rule }) => rule !== "vote"),
    fateOf
  )
  // While it is unknown whether a replica could take over, the refusal must not advise accepting downtime.
  const isSurelyAlone = ({ copies, leader = "" }: ReplicaGroup) =>
    copies.length === 1 || unreadFacts(after, { failover: [leader] }).length === 0
  const reasons = [
    ...verdict.reasons,
    ...(verdict.isOk ? stuck : []),
    ...moves.flatMap(({ group }) => lostFollowers(view.reading, group)),
    ...moves.flatMap(({ group, to }) => unreadFacts(after, handoverOf(group, to))),
    ...about(
      request.allowsDowntime ? [] : away.filter(isSurelyAlone),
      "would be unavailable, because no replica can take over; --allow-downtime accepts that"
    ),
    ...about(
      request.acceptsLoss ? [] : lost,
      "would be lost, because the data is only in memory; --accept-loss accepts that"
    ),
    ...about(
      request.acceptsLoss ? [] : doubtful,
      "may be lost, because it could not be checked whether the data is saved; --accept-loss accepts that"
    ),
    ...(away.length + doubtful.length + lost.length > 0 || request.allowsDowntime
      ? []
      : about(alone, "would stop, because no other member votes; --allow-downtime accepts that"))
  ]
  const notes = [
    ...verdict.notes,
    ...about(away, `will be unavailable until ${fewOf(members)} ${members.length === 1 ? "is" : "are"} back`),
    ...about(doubtful, "may be lost"),
    ...about(lost, "will be lost")
  ]
  const forfeited = [...doubtful, ...lost].map(titleOf)
  return {
    ...turn,
    moves,
    forfeited,
    reasons: [...new Set(reasons)],
    notes: reasons.length === 0 ? notes : []
  }
}

const about = (groups: ReadonlyArray<ReplicaGroup>, predicate: string): ReadonlyArray<string> =>
  groups.length === 0 ? [] : [`${groupNames(groups)} ${predicate}`]

/**
 * Whether the group's only replica that can lead stops in this turn. A replica with a rank can lead again once the
 * engine can fail over.
 */
const isAlone = (group: ReplicaGroup, members: ReadonlyArray<string>): boolean => {
  const [only, ...others] = group.copies.filter(({ canLead, rank }) => canLead || rank !== undefined)
  return only !== undefined && others.length === 0 && members.includes(only.member)
}

/** What becomes of the data while its only replica restarts. */
const fateOf = (group: ReplicaGroup): "away" | "doubtful" | "lost" => {
  if (group.isVolatile === true || votersOf(group).every(({ isVolatile }) => isVolatile === true)) return "lost"
  return votersOf(group).some(({ mayBeVolatile }) => mayBeVolatile === true) ? "doubtful" : "away"
}

/** A successor for each group that the members lead, and a sentence for each that has none. */
const chooseMoves = (
  { left, unmovable }: RestartRequest,
  { chooserOf, draining, nodes, reading }: View,
  members: ReadonlyArray<string>
) => {
  const hosts = new Map(nodes.map(({ host, name }) => [name, host ?? name]))
  const loads = new Map<string | undefined, number>()
  const loadOf = (member: string) => loads.get(hosts.get(member)) ?? 0
  const addLoad = (member: string) => loads.set(hosts.get(member), loadOf(member) + 1)
  for (const { leader } of reading.groups) if (leader !== undefined) addLoad(leader)
  const moves: Array<Move> = []
  const stuck: Array<string> = []
  for (const group of reading.groups) {
    const chooser = unmovable.includes(titleOf(group)) ? undefined : chooserOf(group)
    if (chooser === undefined || !isLedBy(reading, group, members) || isAlone(group, members)) continue
    const others = votersOf(group)
      .map(({ member }) => member)
      .filter((member) => member !== group.leader)
    const isPassedOver = (member: string) => whyPassedOver(reading, group, member) !== undefined
    // A successor that has restarted already keeps the group until the end.
    const [to] = others
      .filter(
        (member) =>
          !members.includes(member) && !draining.includes(member) && whyMayNotLead(reading, group, member) === undefined
      )
      .toSorted((a, b) => Number(left.includes(a)) - Number(left.includes(b)) || loadOf(a) - loadOf(b))
      .toSorted((a, b) => Number(isPassedOver(a)) - Number(isPassedOver(b)))
    const neighbour = chooser === "engine" ? others.find((member) => members.includes(member)) : undefined
    if (neighbour !== undefined)
      stuck.push(
        `the engine may hand ${groupName(group)} to ${neighbour}, which stops in the same turn; restart by node`
      )
    if (to === undefined) {
      stuck.push(`no other member can lead ${groupName(group)}; start or undrain one`)
      continue
    }
    addLoad(to)
    moves.push({ reading, group, to })
  }
  return { moves, stuck }
}

/** A leader that does not answer cannot hand over. */
const isLedBy = (
  { members: all }: EngineReading,
  { leader = "", rule }: ReplicaGroup,
  members: ReadonlyArray<string>
): boolean =>
  rule !== "vote" &&
  members.includes(leader) &&
  all.some(({ name, silence }) => name === leader && silence === undefined)
