/** Whether a primary may be handed over now, and how. */
import type { EngineReading } from "@coterie/election"
import { fewOf } from "@coterie/election/rules"

import { answers, type Answering } from "../../../valkey/driver/core/facts/serverFacts.ts"
import type { Instance, SentinelInspection } from "../Survey.ts"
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
import { serverState, sentinelReading } from "./reading.ts"
import { hasQuorum, voterState, votesNeeded } from "./vote.ts"

/** A replica that the Sentinel could choose. */
export type Candidate = Answering<WatchedServer>

/** A handover that may begin. */
export interface Plan {
  readonly name: string
  readonly primary: Answering<WatchedServer>
  /** All that answer. */
  readonly replicas: ReadonlyArray<Answering<WatchedServer>>
  readonly candidates: ReadonlyArray<Candidate>
  /** The Sentinel that is asked. Two operators choose the same one, so that it refuses the second. */
  readonly sentinel: string
  /** All that answer, and so must learn of the new primary. */
  readonly sentinels: ReadonlyArray<string>
  /** Whether the reading shows that `SENTINEL FAILOVER ... COORDINATED` works, given the permissions. */
  readonly canCoordinate: boolean
  /** The Sentinels' user at the servers; undefined if its permissions cannot be read. */
  readonly sentinelUser: string | undefined
  /** A sentence for each unread fact on which the handover depends. */
  readonly unchecked: ReadonlyArray<string>
  /** The shortest of the Sentinels' `down-after-milliseconds`. */
  readonly downAfterMillis: number
}

/** Why not. Waiting may fix what is `notNow`. */
export interface Refusal {
  readonly kind: "notNow" | "refused"
  readonly detail: string
}

/**
 * A pause also holds back the Sentinels' pings. It usually takes under 2 s, and they must not take the primary for dead
 * meanwhile.
 */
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
export const planHandOver = (
  inspection: SentinelInspection,
  name: string,
  from: string,
  ignored: ReadonlyArray<string> = []
): Plan | Refusal => {
  const facts = readFacts(inspection)
  const group = facts.shards.find((one) => one.name === name)
  if (group === undefined || group.sentinels.length === 0)
    return refused(`no Sentinel is known to watch ${name}, and Coterie never promotes a replica itself`)
  const { primary, replicas, views } = group
  const unrest = unrestIn(group)
  if (unrest !== undefined) return notNow(unrest)
  if (primary.name !== from) return notNow(`${primary.name} is the primary of ${name} now`)
  if (!answers(primary) || primary.primaryId !== undefined) return notNow(`${from} does not serve as a primary`)
  const [view] = views
    .filter(({ of }) => voterState(group, of) === "current")
    .toSorted((a, b) => a.of.address.localeCompare(b.of.address))
  if (view === undefined || !hasQuorum(group))
    return notNow(`fewer than ${votesNeeded(group)} Sentinels of ${name} are ready; coterie check says why`)
  const candidates = replicas.filter((replica) => mayBeChosen(group, view, replica))
  const lagging = candidates.filter((replica) => serverState(facts, group, replica) !== "current")
  if (lagging.length > 0)
    return notNow(`the Sentinels might promote ${fewOf(lagging.map((one) => one.name))}, which is not in sync`)
  if (!candidates.some((replica) => isEligible(instanceIn(view, replica)))) return noCandidate(group)
  const reading = sentinelReading(inspection)
  const servers = [primary, ...candidates].filter(answers)
  const harm = unfitCandidate(reading, candidates, ignored) ?? writableReplicas(servers)
  if (harm !== undefined) return harm
  const unchecked = reading.unchecked.filter(({ blocks }) => blocks?.handover?.includes(from) === true)
  return {
    name,
    primary,
    replicas: replicas.filter(answers),
    candidates: candidates.filter(answers),
    sentinel: view.of.address,
    sentinels: views.map(({ of }) => of.address),
    canCoordinate: unchecked.length === 0 && canCoordinate(reading, view, primary, servers),
    sentinelUser: servers.flatMap(({ answer }) => answer.sentinelUser?.name ?? [])[0],
    unchecked: unchecked.map(({ needs, what }) => `not checked: ${what}; that needs ${needs}`),
    downAfterMillis: Math.min(...views.map(({ downAfterMillis }) => downAfterMillis))
  }
}

const unfitCandidate = (
  { findings }: EngineReading,
  candidates: ReadonlyArray<WatchedServer>,
  ignored: ReadonlyArray<string>
): Refusal | undefined => {
  const harm = findings
    .filter(({ code, isWaivable }) => isWaivable !== true || !ignored.includes(code))
    .find(({ impairs, members }) => impairs === "copy" && candidates.some(({ name }) => members.includes(name)))
  return (
    harm && (harm.level === "note" ? notNow : refused)(`the Sentinels might promote an unfit replica: ${harm.summary}`)
  )
}

/** The candidates count too, because a restart may hand the role on or back. */
const writableReplicas = (servers: ReadonlyArray<Candidate>): Refusal | undefined => {
  const writable = servers.filter(({ answer }) => answer.settings?.["replica-read-only"] === "no")
  return writable.length === 0
    ? undefined
    : refused(
        `with replica-read-only no, ${fewOf(writable.map(({ name }) => name))} would go on accepting writes after a handover, and no other server would get them; run CONFIG SET replica-read-only yes there`
      )
}

const isEligible = (replica: Instance | undefined): boolean => isUp(replica) && replica?.priority !== 0

/**
 * The Sentinel pauses the primary, and sends it `FAILOVER TO` with the Sentinel's own address for the replica. The
 * primary must list the replica under exactly that address, and must be able to log in there. Otherwise the pause lasts
 * for `failover-timeout`.
 */
const canCoordinate = (
  { findings }: EngineReading,
  view: View,
  primary: Answering<WatchedServer>,
  servers: ReadonlyArray<Answering<WatchedServer>>
): boolean => {
  const versions = [view.of.answer?.version ?? "", ...servers.map(({ answer }) => answer.summary.version)]
  const linked = new Set(primary.answer.links.filter(({ isOnline }) => isOnline).map(({ address }) => address))
  const isKnownAndLinked = (replica: WatchedServer) => {
    const entries = view.replicas.filter(({ address }) => isAt(replica, address))
    return entries.length > 0 && entries.every(({ address }) => linked.has(address))
  }
  return (
    versions.every((version) => Number(/^Valkey (\d+)/.exec(version)?.[1]) >= 9) &&
    servers.every((server) => server === primary || isKnownAndLinked(server)) &&
    !findings.some(({ blocksRejoin, members }) => blocksRejoin === true && members.includes(primary.name))
  )
}

/** The Sentinel's priority may be 10 s old, and it may promote a replica that it does not list (`replica-announced no`). */
const mayBeChosen = (group: Group, view: View, replica: WatchedServer): boolean => {
  const seen = instanceIn(view, replica)
  const isGone = !answers(replica) && seen?.flags.includes("s_down") === true
  return !isGone && (priorityOf(group, replica) !== 0 || (seen?.priority ?? 0) !== 0)
}

const noCandidate = (group: ReturnType<typeof readFacts>["shards"][number]): Refusal => {
  const { name, replicas } = group
  return replicas.every((replica) => priorityOf(group, replica) === 0)
    ? refused(`${name} has no replica with a replica-priority above 0`)
    : notNow(`the Sentinels reach no replica of ${name} that they could promote`)
}
