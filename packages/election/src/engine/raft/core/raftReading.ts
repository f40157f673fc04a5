/** The reading of one Raft cluster, with the findings that need no knowledge of its engine. */
import { isDowngrade } from "../../../core/isDowngrade.ts"
import type { EngineMember, EngineReading, Finding, ReplicaCopy } from "../../../EngineReading.ts"
import type { ClusterView, MemberView } from "./clusterView.ts"
import type { NodeState } from "./RaftSurvey.ts"

type View = ClusterView<NodeState>

/** What an engine's own rules add. */
export interface EngineVerdict extends Pick<EngineReading, "findings" | "unchecked"> {
  /** The prefix of the findings' codes. */
  readonly engine: string
  /** Matches the part of a version that all members should share. */
  readonly series: RegExp
}

/** The reading of the cluster whose group has this name. */
export const raftReading = (group: string, view: View, verdict: EngineVerdict): EngineReading => {
  const { engine, findings, series, unchecked } = verdict
  const shared = [...strays(view), ...plainAddresses(view), ...cutLinks(view), ...mixedVersions(view, series)]
  const prefixed = (finding: Finding): Finding => ({ ...finding, code: `${engine}.${finding.code}` })
  const copies = view.members.map((member) => copyOf(view, member))
  return {
    members: view.members.map(memberOf),
    groups: [{ kind: "group", name: group, rule: "quorum", leader: view.leader?.name, copies }],
    findings: [...findings, ...shared.map(prefixed)],
    unchecked: [
      ...unchecked,
      { what: "free disk space", needs: `monitoring of the hosts, because ${engine} does not report it` }
    ]
  }
}

/** "n1", "n1 and n2", "n1, n2 and n3". */
export const listed = (names: ReadonlyArray<string>): string =>
  names.length < 2 ? names.join("") : `${names.slice(0, -1).join(", ")} and ${names.at(-1)}`

/** The names of these members. */
export const namesOf = (members: ReadonlyArray<{ readonly name: string }>): ReadonlyArray<string> =>
  members.map(({ name }) => name)

const memberOf = (member: MemberView<NodeState>): EngineMember => {
  const { answers, id, isReachedByPeers, name, origin, peerAddress, silence } = member
  return {
    name,
    aliases: id === name ? [peerAddress] : [id, peerAddress],
    address: origin ?? peerAddress,
    // The configured URL often names localhost.
    host: peerAddress.replace(/:\d+$/, ""),
    version: answers?.last.version,
    silence,
    isReachedByPeers
  }
}

const copyOf = ({ leader, members }: View, member: MemberView<NodeState>): ReplicaCopy => {
  const named = member.answers?.last.leader
  const other = leader === undefined || named === leader.id ? undefined : named
  return {
    member: member.name,
    canLead: member.isVoter,
    state: member.state,
    follows: members.find(({ id }) => id === other)?.name ?? other
  }
}

/** The member whose id this node has. */
export const twinOf = ({ members }: View, { id, peerAddress }: NodeState) =>
  members.find((member) => member.id === id && (peerAddress ?? member.peerAddress) !== member.peerAddress)

const strays = (view: View): ReadonlyArray<Finding> =>
  view.strays.flatMap(({ last, origin }): ReadonlyArray<Finding> => {
    const twin = twinOf(view, last)
    if (twin?.answers !== undefined)
      return [
        {
          code: "duplicateId",
          level: "problem",
          members: [twin.name],
          summary: `two nodes have the id ${twin.id}: the member at ${twin.origin}, and the node at ${origin}, which gets no writes`,
          remedy: `stop the node at ${origin}, or let it join with an id of its own and an empty data folder`
        }
      ]
    if (origin !== view.local) return []
    return [
      {
        code: "notMember",
        level: "problem",
        members: [],
        summary: `the node at ${origin} runs, but is not a member of the cluster of ${listed(namesOf(view.members))}`,
        remedy: "keep clients away from it; stop it, or let it join again with an empty data folder"
      }
    ]
  })

const plainAddresses = ({ local, members }: View): ReadonlyArray<Finding> =>
  members
    .filter(({ origin }) => origin !== undefined && isDowngrade(local, origin))
    .map(({ name, origin }) => ({
      code: "noTls",
      level: "problem",
      members: [name],
      cause: "unknown",
      summary: `${name} announces ${origin}, without TLS, so Coterie does not ask it`,
      remedy: "give it the TLS settings of the other members"
    }))

/** A member that has just started needs a moment to connect. */
const linkMillisMax = 30_000

/** Cuts between members that both work. They stop nothing until one end leads. */
const cutLinks = ({ running }: View): ReadonlyArray<Finding> => {
  const working = running.filter(({ state }) => state !== "cutOff")
  return working.flatMap(({ last, name }) => {
    const unreached = namesOf(
      working.filter(({ id }) => id !== last.leader && (last.links.get(id) ?? "up") !== "up")
    )
    if (unreached.length === 0) return []
    return {
      code: "linkDown",
      level: "note",
      problemAfterMillis: linkMillisMax,
      members: [name, ...unreached],
      summary: `${name} has no connection to ${listed(unreached)}`,
      remedy: "check the network, the peer addresses and the peer certificates"
    }
  })
}

/** A rolling upgrade should not take longer. */
const upgradeMillisMax = 24 * 3_600_000

const mixedVersions = ({ running }: View, series: RegExp): ReadonlyArray<Finding> => {
  const known = running.filter(({ last }) => last.version !== undefined)
  const versions = [...Map.groupBy(known, ({ last }) => last.version ?? "")]
  if (versions.length < 2) return []
  const isOneSeries = new Set(versions.map(([version]) => series.exec(version)?.[0])).size === 1
  const parts = versions.map(([version, same]) => `${version} on ${listed(namesOf(same))}`)
  return [
    {
      code: "mixedVersions",
      level: "note",
      problemAfterMillis: isOneSeries ? undefined : upgradeMillisMax,
      members: [],
      summary: `the members run different versions (${parts.join(", ")})`,
      remedy: "finish the upgrade"
    }
  ]
}
