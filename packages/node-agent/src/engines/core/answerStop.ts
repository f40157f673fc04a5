/** Resolves the nodes, hosts and zones that an operator names, and decides whether they may stop. */
import type { EngineMember, EngineReading, Unchecked } from "@coterie/election"
import { fewOf, listed } from "@coterie/election/rules"

import { hostNamesOf, joinHosts, plainHost, resolvedAddressesOf, unresolvedHosts } from "./hosts.ts"
import { findingsOf, okToStop, type StopVerdict } from "./okToStop.ts"
import { failureDomains, placeOf } from "./survival.ts"
import { waiveUnread } from "./unreadFacts.ts"
import { unwaived, waiveIgnored } from "./waivers.ts"

/** The members that an operator wants to stop. */
export interface Selection {
  /** Names or aliases of members. */
  readonly nodes: ReadonlyArray<string>
  readonly hosts: ReadonlyArray<string>
  readonly zones: ReadonlyArray<string>
  /** The addresses of those `hosts` that are names. */
  readonly resolved?: ReadonlyMap<string, ReadonlyArray<string>> | undefined
  /** `--accept-unchecked` */
  readonly acceptsUnchecked?: boolean | undefined
  /** The codes of `--ignore`. */
  readonly ignored?: ReadonlyArray<string> | undefined
  /** Names of the members that have their turn in a restart. They may go down at any moment, so they count as stopped. */
  readonly inTurn?: ReadonlyArray<string> | undefined
  /** The drained nodes, while the turns cannot be read. They count as stopped too. */
  readonly mayBeInTurn?: ReadonlyArray<string> | undefined
}

/** The answer for the members that a selection names. */
export interface StopAnswer extends StopVerdict {
  readonly members: ReadonlyArray<string>
  /** What a yes could not take into account. `notes` end with a sentence for each. */
  readonly unchecked?: ReadonlyArray<Unchecked> | undefined
}

/** Takes each name for a node if there is one of that name, else for a host or a zone. */
export const selectionOf = ({ members }: Pick<EngineReading, "members">, names: ReadonlyArray<string>): Selection => {
  const domains = failureDomains({ members })
  const byKind = Object.groupBy(names, (name) =>
    members.some((member) => isCalled(member, name))
      ? "node"
      : onHost(members, name).length > 0
        ? "host"
        : (domains.find((domain) => domain.name === name)?.kind ?? "node")
  )
  return { nodes: byKind.node ?? [], hosts: byKind.host ?? [], zones: byKind.zone ?? [] }
}

/** Answers for all engines beside an agent together. `mistake` says why the selection cannot be answered. */
export const answerStop = (
  engines: ReadonlyArray<{ readonly name: string; readonly reading: EngineReading }>,
  selection: Selection
): StopAnswer | { readonly mistake: string } => {
  const unread = engines.filter(({ reading }) => reading.members.length === 0)
  if (unread.length > 0) {
    const reasons = unread.map(({ name }) => `${name} cannot be read`)
    return { isOk: false, members: selection.nodes, reasons, notes: [] }
  }
  const all = joinHosts(engines.flatMap(({ reading }) => reading.members))
  const { selected, unknown } = selectMembers(all, selection)
  // A partial view may lack the very members that were named.
  const partial = engines.flatMap(({ reading }) => findingsOf(reading).filter(({ impairs }) => impairs === "view"))
  if (unknown.length > 0 && partial.length > 0)
    return {
      isOk: false,
      members: [...selection.nodes, ...selection.hosts, ...selection.zones],
      reasons: partial.map(({ summary }) => summary),
      notes: []
    }
  if (unknown.length > 0) return { mistake: `the engine has no ${listed(unknown, "or")}; ${whatThereIs(all)}` }
  if (selected.length === 0) return { mistake: `name a node, a host or a zone; ${whatThereIs(all)}` }
  // Each engine may have its own name for a host.
  const hosts = selection.hosts.flatMap((name) => onHost(all, name, selection.resolved).flatMap(hostNamesOf))
  const verdicts = engines.flatMap(({ name, reading }) => {
    const own = selectMembers(reading.members, { ...selection, hosts }).selected
    const prefix = engines.length > 1 ? `${name}: ` : ""
    const { notes, reasons } = own.length === 0 ? { notes: [], reasons: [] } : judge(reading, own, selection)
    return {
      reasons: [...reasons, ...unplaced(reading, selection)].map((reason) => prefix + reason),
      notes: notes.map((note) => prefix + note),
      unchecked: own.length === 0 ? [] : reading.unchecked,
      prefix
    }
  })
  const reasons = [
    ...verdicts.flatMap((verdict) => verdict.reasons),
    ...(hosts.length === 0 ? [] : unresolvedHosts(all)).map((doubt) => `${doubt}; name the nodes instead`)
  ]
  if (reasons.length > 0) return { isOk: false, members: selected, reasons, notes: [] }
  const caveats = verdicts.flatMap(({ prefix, unchecked }) =>
    unchecked.map(({ needs, what }) => `${prefix}not checked: ${what}; that needs ${needs}`)
  )
  return {
    isOk: true,
    members: selected,
    reasons,
    notes: [...verdicts.flatMap(({ notes }) => notes), ...caveats],
    unchecked: verdicts.flatMap(({ unchecked }) => unchecked)
  }
}

const judge = (
  reading: EngineReading,
  members: ReadonlyArray<string>,
  { acceptsUnchecked = false, ignored, inTurn = [], mayBeInTurn = [] }: Selection
): Omit<StopVerdict, "isOk"> => {
  const othersAmong = (names: ReadonlyArray<string>) =>
    reading.members
      .filter((member) => !members.includes(member.name) && names.some((name) => isCalled(member, name)))
      .map(({ name }) => name)
  const restarting = othersAmong(inTurn)
  const drained = othersAmong(mayBeInTurn)
  const judged = waiveIgnored(acceptsUnchecked ? waiveUnread(reading) : reading, ignored)
  const { isOk, notes, reasons } = okToStop(judged, [...members, ...restarting, ...drained])
  const turns = restarting.map(
    (name) => `${name} has its turn in a restart, so it counts as stopped until it is back or the restart is cancelled`
  )
  if (drained.length > 0)
    turns.push(
      `the agents' leader does not say whether a restart is running, so what is drained counts as stopped: ${fewOf(drained)}`
    )
  return isOk
    ? { reasons, notes: [...turns, ...notes] }
    : { reasons: [...reasons, ...turns, ...unwaived(findingsOf(judged), ignored)], notes }
}

const whatThereIs = (members: ReadonlyArray<EngineMember>): string => {
  const places = [...Map.groupBy(failureDomains({ members }), ({ kind }) => kind)].map(
    ([kind, domains]) => `${kind}s: ${fewOf(domains.map(({ name }) => name))}`
  )
  return [`nodes: ${fewOf(members.map(({ name }) => name))}`, ...places].join("; ")
}

/** A running member of unknown place may stop with the host or zone too. */
const unplaced = ({ members }: EngineReading, { hosts, zones }: Selection): ReadonlyArray<string> =>
  (["host", "zone"] as const)
    .filter((kind) => (kind === "host" ? hosts : zones).length > 0)
    .flatMap((kind) => {
      const names = members
        .filter((member) => member.silence === undefined && placeOf(kind, member) === undefined)
        .map(({ name }) => name)
      return names.length === 0 ? [] : [`the ${kind} of ${fewOf(names)} is not known; name the nodes instead`]
    })

/** The names of the selected members, and the entries of the selection that match no member. */
const selectMembers = (members: ReadonlyArray<EngineMember>, { hosts, nodes, resolved, zones }: Selection) => {
  const entries = [
    ...nodes.map((name) => ({
      entry: `node ${name}`,
      matches: members.filter((member) => isCalled(member, name))
    })),
    ...hosts.map((name) => ({
      entry: `host ${name}`,
      matches: onHost(members, name, resolved)
    })),
    ...zones.map((name) => ({ entry: `zone ${name}`, matches: members.filter(({ zone }) => zone === name) }))
  ]
  return {
    selected: [...new Set(entries.flatMap(({ matches }) => matches.map(({ name }) => name)))],
    unknown: entries.filter(({ matches }) => matches.length === 0).map(({ entry }) => entry)
  }
}

/** The members of the host with this name or address. A name that no member uses counts by its addresses. */
const onHost = (
  members: ReadonlyArray<EngineMember>,
  given: string,
  resolved?: Selection["resolved"]
): ReadonlyArray<EngineMember> => {
  const using = (host: string) => members.filter((member) => hostNamesOf(member).includes(plainHost(host)))
  const direct = using(given)
  const found = direct.length > 0 ? direct : (resolved?.get(given) ?? []).flatMap(using)
  const places = new Set(found.map((member) => placeOf("host", member)))
  return members.filter((member) => places.has(placeOf("host", member)))
}

/** Whether operators may mean the member by this name. */
export const isCalled = (member: EngineMember, given: string): boolean => {
  const { address, aliases = [], name } = member
  return [name, address, address?.replace(/^\w+:\/\//, ""), ...aliases, ...resolvedAddressesOf(member)].includes(given)
}
