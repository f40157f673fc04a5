/** Whether a primary may be handed over now, and how. */
import { fewOf } from "@coterie/election/rules"

import { answers, type Answering } from "../../valkey/core/facts/serverFacts.ts"
import type { SentinelInspection } from "../Survey.ts"
import {
  type Group,
  instanceIn,
  isAt,
  isFailingOver,
  isUp,
  priorityOf,
  readFacts,
  type View,
  type WatchedServer
} from "./facts.ts"
import { copyState, sentinelReading } from "./reading.ts"
import { hasQuorum, voterState, votesNeeded } from "./vote.ts"

/** A hand-over that may begin. */
export interface Plan {
  readonly name: string
  readonly primary: Answering<WatchedServer>
  /** Every replica that the Sentinel could choose. */
  readonly candidates: ReadonlyArray<Answering<WatchedServer>>
  /** The Sentinel that is asked. Two operators choose the same one, so that it refuses the second. */
  readonly sentinel: string
  /** All that answer, and so must learn of the new primary. */
  readonly sentinels: ReadonlyArray<string>
  /** Whether the Sentinel and the servers have `SENTINEL FAILOVER ... COORDINATED`. */
  readonly canCoordinate: boolean
  /** The shortest of the Sentinels' `down-after-milliseconds`. */
  readonly downAfterMillis: number
}

/** Why not. Waiting may mend what is `notNow`. */
export interface Refusal {
  readonly kind: "notNow" | "refused"
  readonly detail: string
}

/** A pause also holds back the Sentinels' pings. It usually takes under 2 s, and they must not take the primary for dead meanwhile. */
export const downAfterMillisMin = 4000

const notNow = (detail: string): Refusal => ({ kind: "notNow", detail })
const refused = (detail: string): Refusal => ({ kind: "refused", detail })

/** What keeps any member of the group from stopping or handing over; undefined if nothing does. */
export const unrestIn = ({ name, primary, views }: Group): string | undefined => {
  if (views.some(isFailingOver)) return `the Sentinels are failing ${name} over`
  return views.every((view) => isAt(primary, view.primary.address))
    ? undefined
    : `the Sentinels disagree on the primary of ${name}`
}

/** `from` is the primary that the caller has seen. */
export const planHandOver = (inspection: SentinelInspection, name: string, from: string): Plan | Refusal => {
  const facts = readFacts(inspection)
  const group = facts.shards.find((one) => one.name === name)
  if (group === undefined || group.sentinels.length === 0)
    return refused(`no Sentinel is known to watch ${name}, and Coterie never promotes a replica itself`)
  const { primary, replicas, views } = group
  const unrest = unrestIn(group)
  if (unrest !== undefined) return notNow(unrest)
  if (primary.name !== from) return notNow(`${primary.name} is the primary of ${name} now`)
  if (!answers(primary) || primary.primaryId !== undefined)
    return notNow(`${from} does not serve as a primary`)
  const [view] = views
    .filter(({ of }) => voterState(group, of) === "current")
    .toSorted((a, b) => a.of.address.localeCompare(b.of.address))
  if (view === undefined || !hasQuorum(group))
    return notNow(`fewer than ${votesNeeded(group)} Sentinels of ${name} are ready; coterie check says why`)
  const candidates = replicas.filter((replica) => mayBeChosen(group, view, replica))
  const lagging = candidates.filter((replica) => copyState(facts, group, replica) !== "current")
  if (lagging.length > 0)
    return notNow(
      `the Sentinels might promote ${fewOf(lagging.map((one) => one.name))}, which is not in sync`
    )
  if (!candidates.some((replica) => isUp(instanceIn(view, replica))))
    return replicas.every((replica) => priorityOf(group, replica) === 0)
      ? refused(`${name} has no replica with a replica-priority above 0`)
      : notNow(`the Sentinels reach no replica of ${name} that they could promote`)
  const harm = sentinelReading(inspection).findings.find(
    ({ impairs, members }) => impairs === "copy" && candidates.some((one) => members.includes(one.name))
  )
  if (harm !== undefined)
    return (harm.level === "note" ? notNow : refused)(
      `the Sentinels might promote an unfit replica: ${harm.summary}`
    )
  const versions = [
    view.of.answer?.version,
    ...[primary, ...candidates].map((one) => one.answer?.summary.version)
  ]
  return {
    name,
    primary,
    candidates: candidates.filter(answers),
    sentinel: view.of.address,
    sentinels: views.map(({ of }) => of.address),
    canCoordinate: versions.every((version = "") => Number(/^Valkey (\d+)/.exec(version)?.[1]) >= 9),
    downAfterMillis: Math.min(...views.map(({ downAfterMillis }) => downAfterMillis))
  }
}

/** The Sentinel's priority may be 10 s old, and it may promote a replica that it does not list (`replica-announced no`). */
const mayBeChosen = (group: Group, view: View, replica: WatchedServer): boolean => {
  const seen = instanceIn(view, replica)
  const isGone = !answers(replica) && seen?.flags.includes("s_down") === true
  return !isGone && (priorityOf(group, replica) !== 0 || (seen?.priority ?? 0) !== 0)
}
