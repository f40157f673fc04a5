/** Whether members may stop now: only if everything stays available, and each remaining copy is caught up. */
import type {
  EngineMember,
  EngineReading,
  Finding,
  ReplicaCopy,
  ReplicaGroup,
  Unchecked
} from "@coterie/election"
import { applyRules, resolve } from "@coterie/election/rules"

import { fewOf, listed } from "../../../core/listed.ts"
import { absence } from "./absence.ts"
import { groupRules } from "./rules/groups.ts"
import { outOfReach } from "./rules/reading.ts"
import { sharedFacts } from "./sharedFacts.ts"
import { failureDomains, groupNames, lossOf, placeOf, survives } from "./survival.ts"

/** The members that an operator wants to stop. */
export interface Selection {
  /** Names or aliases of members. */
  readonly nodes: ReadonlyArray<string>
  readonly hosts: ReadonlyArray<string>
  readonly zones: ReadonlyArray<string>
}

/** The answer. */
export interface StopVerdict {
  readonly isOk: boolean
  /** Why not, one sentence each; empty when the answer is yes. */
  readonly reasons: ReadonlyArray<string>
  /** What clients will notice although the answer is yes. */
  readonly notes: ReadonlyArray<string>
}

/** The answer for the members that a selection names. */
export interface StopAnswer extends StopVerdict {
  readonly members: ReadonlyArray<string>
  /** What a yes could not take into account. `notes` end with a sentence for each. */
  readonly unchecked?: ReadonlyArray<Unchecked> | undefined
}

/** Takes each name for a node if there is one of that name, else for a host or a zone. */
export const selectionOf = ({ members }: EngineReading, names: ReadonlyArray<string>): Selection => {
  const domains = failureDomains({ members })
  const byKind = Object.groupBy(names, (name) =>
    members.some((member) => isCalled(member, name))
      ? "node"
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
  const all = engines.flatMap(({ reading }) => reading.members)
  const { selected, unknown } = selectMembers(all, selection)
  // A partial view may lack the very members that were named.
  const partial = engines.flatMap(({ reading }) =>
    findingsOf(reading).filter(({ impairs }) => impairs === "view")
  )
  if (unknown.length > 0 && partial.length > 0)
    return {
      isOk: false,
      members: [...selection.nodes, ...selection.hosts, ...selection.zones],
      reasons: partial.map(({ summary }) => summary),
      notes: []
    }
  if (unknown.length > 0)
    return { mistake: `the engine has no ${listed(unknown, "or")}; ${whatThereIs(all)}` }
  if (selected.length === 0) return { mistake: `name a node, a host or a zone; ${whatThereIs(all)}` }
  const verdicts = engines.flatMap(({ name, reading }) => {
    const own = selectMembers(reading.members, selection).selected
    const prefix = engines.length > 1 ? `${name}: ` : ""
    const { notes, reasons } = own.length === 0 ? { notes: [], reasons: [] } : okToStop(reading, own)
    return {
      reasons: [...reasons, ...unplaced(reading, selection)].map((reason) => prefix + reason),
      notes: notes.map((note) => prefix + note),
      unchecked: own.length === 0 ? [] : reading.unchecked,
      prefix
    }
  })
  const reasons = verdicts.flatMap((verdict) => verdict.reasons)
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
const selectMembers = (members: ReadonlyArray<EngineMember>, { hosts, nodes, zones }: Selection) => {
  const entries = [
    ...nodes.map((name) => ({
      entry: `node ${name}`,
      matches: members.filter((member) => isCalled(member, name))
    })),
    ...hosts.map((name) => ({
      entry: `host ${name}`,
      matches: members.filter((member) => placeOf("host", member) === name)
    })),
    ...zones.map((name) => ({ entry: `zone ${name}`, matches: members.filter(({ zone }) => zone === name) }))
  ]
  return {
    selected: [...new Set(entries.flatMap(({ matches }) => matches.map(({ name }) => name)))],
    unknown: entries.filter(({ matches }) => matches.length === 0).map(({ entry }) => entry)
  }
}

const isCalled = ({ address, aliases = [], name }: EngineMember, given: string): boolean =>
  [name, address, address?.replace(/^\w+:\/\//, ""), ...aliases].includes(given)

/** Judges the stop of these members, given by name. */
export const okToStop = (reading: EngineReading, members: ReadonlyArray<string>): StopVerdict => {
  const gone = new Set(members)
  const affected = reading.groups.filter(({ copies }) => copies.some(({ member }) => gone.has(member)))
  const down = new Set(lossOf(reading.groups, []).stopped)
  const stopped = lossOf(affected, members).stopped.filter((group) => !down.has(group))
  const led = affected.filter(
    ({ leader, rule }) => rule !== "vote" && leader !== undefined && gone.has(leader)
  )
  const findings = findingsOf(reading)
  const outages = resolve(findings).findings.filter(
    (finding) => finding.level === "outage" && !endsByFailOver(finding, led)
  )
  const reasons = [
    ...(stopped.length === 0 ? lastAddresses(reading, gone) : stoppages(reading, stopped, gone)),
    ...findings
      .filter(({ impairs, level }) => impairs === "view" && level !== "outage")
      .map(({ summary }) => summary),
    ...outages.map(({ summary }) => `there is an outage already: ${summary}`),
    ...brokenLinks(
      reading,
      affected.filter((group) => survives(group, gone)),
      gone
    ),
    // Without a leader, nobody knows which copies lag.
    ...laggards(
      outages.length === 0 ? affected : affected.filter(({ leader }) => leader !== undefined),
      gone
    ),
    ...impairedCopies(reading, affected, gone)
  ]
  const isOk = reasons.length === 0
  return {
    isOk,
    reasons,
    notes:
      isOk && led.length > 0
        ? [`writes to ${groupNames(led)} will pause or fail until another member leads`]
        : []
  }
}

/** With those that the diagnosis leaves out or mutes: what they impair counts all the same. */
const findingsOf = (reading: EngineReading): ReadonlyArray<Finding> => [
  ...applyRules([...groupRules, outOfReach], sharedFacts(reading)),
  ...reading.findings
]

/** Whether the outage is the fault of one primary that is to stop, such as its full disk. The fail-over then ends it. */
const endsByFailOver = ({ impairs, members }: Finding, led: ReadonlyArray<ReplicaGroup>): boolean =>
  impairs === "copy" &&
  members.length === 1 &&
  led.some(({ leader, rule }) => rule === "promotion" && leader === members[0])

/** An engine may promote a replica that lacks writes, or whose state we could not read. */
const stoppages = (
  reading: EngineReading,
  groups: ReadonlyArray<ReplicaGroup>,
  gone: ReadonlySet<string>
): ReadonlyArray<string> => {
  const byOutcome = Map.groupBy(groups, (group) => {
    const copies = group.copies.map((copy) => (copy.state === "down" ? copy : asCurrent(copy)))
    if (!survives({ ...group, copies }, gone)) return "would stop"
    if (group.rule === "promotion") return "may stop, or lose writes"
    // A copy that is cut off from this leader may follow the next one.
    return gone.has(group.leader ?? "") ? "may stop" : "would stop"
  })
  return [...byOutcome].map(
    ([outcome, same]) => `${groupNames(same)} ${outcome}${whyStopped(reading, same, gone)}`
  )
}

/** A member still votes while the address that it announces fails, but clients need one that works. */
const lastAddresses = (
  { findings, groups, members }: EngineReading,
  gone: ReadonlySet<string>
): ReadonlyArray<string> => {
  const isReached = ({ isOutOfReach, name, silence }: EngineMember) =>
    (isOutOfReach === true || (silence?.cause ?? "login") === "login") &&
    !findings.some((finding) => finding.cause !== undefined && finding.members.includes(name))
  const reached = members.filter(isReached).map(({ name }) => name)
  // Where all are reached and all stop, the groups say why not.
  const isNews = reached.length < members.length || groups.length === 0
  return reached.length > 0 && isNews && reached.every((name) => gone.has(name))
    ? [`clients can connect only to ${fewOf(reached)}`]
    : []
}

/** Such a finding first names the member that lacks links. While another end remains, it does not count towards a majority. The link may still work in one direction, hence "may". */
const brokenLinks = (
  { findings }: EngineReading,
  groups: ReadonlyArray<ReplicaGroup>,
  gone: ReadonlySet<string>
): ReadonlyArray<string> =>
  findings
    .filter(({ impairs }) => impairs === "link")
    .flatMap(({ members: [first = "", ...others], summary }) => {
      const stopped = groups.filter(
        (group) =>
          (others.length === 0 ||
            group.copies.some(
              ({ canLead, member }) =>
                others.includes(member) && !gone.has(member) && (canLead || group.rule !== "quorum")
            )) &&
          !survives(group, new Set([...gone, first]))
      )
      return stopped.length === 0 ? [] : [`${groupNames(stopped)} may stop, because ${summary}`]
    })

/** An impaired copy is no substitute for a sound one, and may come to lead. It may stop itself, to be replaced, while a sound copy remains. */
const impairedCopies = (
  { findings }: EngineReading,
  groups: ReadonlyArray<ReplicaGroup>,
  gone: ReadonlySet<string>
): ReadonlyArray<string> => {
  const relevant = findings.filter(({ impairs }) => impairs === "copy")
  const impaired = new Set(relevant.flatMap(({ members }) => members))
  const needed = new Set(
    groups
      .filter(({ copies, rule }) => {
        const sound = copies.filter(({ member }) => !impaired.has(member))
        return rule !== "vote" && (sound.length === 0 || sound.some(({ member }) => gone.has(member)))
      })
      .flatMap(({ copies }) => copies.map(({ member }) => member))
  )
  return relevant.flatMap(({ members, summary }) => {
    const remaining = members.filter((member) => needed.has(member) && !gone.has(member))
    return remaining.length === 0 ? [] : [`${fewOf(remaining)} cannot stand in: ${summary}`]
  })
}

/** Names the members that would have kept these groups going, or else what the groups would lack. */
const whyStopped = (
  reading: EngineReading,
  groups: ReadonlyArray<ReplicaGroup>,
  gone: ReadonlySet<string>
): string => {
  const down = groups
    .filter((group) => survives({ ...group, copies: group.copies.map(asCurrent) }, gone))
    .flatMap(({ copies, copiesMin = 1 }) =>
      copies.filter(
        ({ canLead, member, state }) => state === "down" && !gone.has(member) && (canLead || copiesMin > 1)
      )
    )
  if (down.length > 0) return `, because ${absence(reading, down)}`
  const needed = Math.min(...groups.map(({ copiesMin = 1 }) => copiesMin))
  if (needed > 1) return `, because the engine is set to refuse writes with fewer than ${needed} copies`
  if (groups.some((group) => survives({ ...group, copies: group.copies.map(asCurrent) }, gone))) return ""
  if (groups.every(({ copies }) => copies.every(({ member }) => gone.has(member))))
    return ", because no copy would remain"
  return groups.every(({ rule }) => rule !== "promotion") ? ", because no majority would remain" : ""
}

const asCurrent = (copy: ReplicaCopy): ReplicaCopy => ({ ...copy, state: "current" })

type Complaints = Readonly<Partial<Record<ReplicaCopy["state"], (member: string, groups: string) => string>>>

/** A copy that is down does not remain; `lossOf` has counted without it. */
const complaints: Complaints = {
  behind: (member, groups) => `${member} has not caught up with ${groups}`,
  cutOff: (member, groups) => `${member} does not follow the leader of ${groups}`,
  unknown: (member, groups) => `it could not be checked whether ${member} has caught up with ${groups}`
}

/** A vote has no leader and no data. */
const voteComplaints: Complaints = {
  ...complaints,
  cutOff: (member, groups) => `${member} is cut off from ${groups}`,
  unknown: (member, groups) => `it could not be checked whether ${member} takes part in ${groups}`
}

const laggards = (groups: ReadonlyArray<ReplicaGroup>, gone: ReadonlySet<string>): ReadonlyArray<string> => {
  const found = groups.flatMap((group) =>
    group.copies
      .filter(({ member }) => !gone.has(member))
      .map(({ member, state }) => ({ group, member, state }))
  )
  return [...Map.groupBy(found, ({ member, state }) => `${state} ${member}`).values()].flatMap((same) => {
    const [first] = same
    const withData = same.filter(({ group }) => group.rule !== "vote")
    const complain = first && (withData.length > 0 ? complaints : voteComplaints)[first.state]
    const named = (withData.length > 0 ? withData : same).map(({ group }) => group)
    return first && complain ? [complain(first.member, groupNames(named))] : []
  })
}
