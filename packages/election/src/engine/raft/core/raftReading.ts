/** The reading of one Raft cluster, with the findings that need no knowledge of its engine. */
import type {
  EngineMember,
  EngineReading,
  Finding,
  MemberSilence,
  ReplicaCopy,
  Unchecked
} from "../../../EngineReading.ts"
import type { NodeState } from "../RaftSurvey.ts"
import { addressFindings } from "./addressFindings.ts"
import { canSpare, type ClusterView, type MemberView } from "./clusterView.ts"

type View = ClusterView<NodeState>

/** What an engine's own rules add. */
export interface EngineVerdict extends Pick<EngineReading, "findings" | "unchecked"> {
  /** The prefix of the findings' codes. */
  readonly engine: string
  /** Matches the part of a version that all members should share. */
  readonly series: RegExp
  /** How to go on if a majority of the voters is gone for good. */
  readonly recovery: string
}

/** The reading of the cluster whose group has this name. */
export const raftReading = (group: string, view: View, verdict: EngineVerdict): EngineReading => {
  const { engine, findings, recovery, series, unchecked } = verdict
  const shared = [
    ...changedIds(view),
    ...strays(view),
    ...addressFindings(view).filter(({ code, members }) =>
      findings.every((own) => own.code !== `${engine}.${code}` || own.members.join() !== members.join())
    ),
    ...cutLinks(view),
    ...mixedVersions(view, series)
  ]
  const prefixed = (finding: Finding): Finding => ({ ...finding, code: `${engine}.${finding.code}` })
  const copies = view.members.map((member) => copyOf(view, member))
  return {
    members: view.members.map(memberOf),
    groups: [
      {
        kind: "group",
        name: group,
        rule: "quorum",
        leader: view.leader?.name,
        copies,
        ...(view.leader === undefined && {
          recovery: `bring the missing voters back with their data; only if they are gone for good, ${recovery}`
        })
      }
    ],
    findings: [...findings, ...[...shared, ...unlinked(view, [...findings, ...shared])].map(prefixed)],
    unchecked: [...unchecked, ...unseen(view)]
  }
}

const unseen = (view: View): ReadonlyArray<Unchecked> => {
  const down = namesOf(
    view.members.filter(
      ({ peerPort, silence, state }) =>
        state === "down" && silence?.cause === "refused" && peerPort?.state !== "answers"
    )
  )
  const stopped = {
    what: `whether ${listed(down)} can start, or ${down.length === 1 ? "runs" : "run"} at another address`,
    needs: `the log there${canSpare(view, down) ? "; a member whose data is lost or damaged must be removed, and added anew" : ""}`
  }
  const missing = {
    what: "nodes outside the list of members: removed, dropped by a forced recovery, never joined, or running as a cluster of their own",
    needs: "a check at each node's URL"
  }
  const voters = view.members.filter(({ isVoter }) => isVoter).length
  return [
    ...(down.length === 0 ? [] : [stopped]),
    ...(voters === 1 || voters % 2 === 0 ? [missing] : []),
    {
      what: "free disk space and memory, slow requests, repeated elections and drifting clocks",
      needs: "monitoring over time"
    }
  ]
}

/** The advice for members whose data is wrong. It gives up no data unless a quorum has the right data. */
export const replacing = (view: View, names: ReadonlyArray<string>): string =>
  canSpare(view, names)
    ? `replace ${listed(names)}, and keep a copy of the old data`
    : "no other quorum of current copies exists, so back up every member before you replace any"

/** The advice for members whose data differs. The majority may be the wrong side, as after a restore on one member. */
export const reconciling = (view: View, few: ReadonlyArray<string>): string =>
  canSpare(view, few)
    ? `back up both sides; then replace ${listed(few)}, or if the right data is there, restore the whole cluster from it`
    : "back up every member; then restore the whole cluster from the one with the right data"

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
    runId: answers?.last.runId,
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

/** Whether a node at an address of its own still lists one of the members. */
const wasMember = ({ members }: View, { members: theirs, peerAddress }: NodeState): boolean =>
  peerAddress !== undefined &&
  members.every((member) => member.peerAddress !== peerAddress) &&
  theirs.some((one) => members.some((member) => member.peerAddress === one.peerAddress))

const keepData = "keep its data until the cluster has a quorum of current copies"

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
          remedy: `stop the node at ${origin}, and ${canSpare(view, []) ? "let it join with an id of its own and a new data folder" : keepData}`
        }
      ]
    // The engine's own rules report a member that has moved.
    if (twin !== undefined || (origin !== view.local && !wasMember(view, last))) return []
    // Without a word from the members, this node may have the only data that is left.
    const silent = view.running.length === 0 && view.members.every(({ state }) => state === "down")
    if (silent && last.members.length > 0)
      return [
        {
          code: "notMember",
          level: "problem",
          members: namesOf(view.members),
          cause: "staleAddress",
          summary: `the node at ${origin} runs as ${last.id}, but its cluster consists of ${listed(namesOf(view.members))}, of which none answers: ids or addresses have changed, or it was removed`,
          remedy: "keep every data folder, and give the nodes their former ids and addresses"
        }
      ]
    return [
      {
        code: "notMember",
        level: "problem",
        members: [],
        summary: `the node at ${origin} runs, but is not a member of the cluster of ${listed(namesOf(view.members))}`,
        remedy: `keep clients away from it, and ${canSpare(view, []) ? "stop it, or set its data aside and let it join again" : keepData}`
      }
    ]
  })

const changedIds = ({ members }: View): ReadonlyArray<Finding> =>
  members
    .filter(({ movedTo, renamed }) => renamed?.id !== undefined && movedTo === undefined)
    .map(({ id, name, peerAddress, renamed }) => ({
      code: "idChanged",
      level: "problem",
      members: [name],
      cause: "staleAddress",
      summary: `the node at ${peerAddress} runs with the id ${renamed?.id}, but the cluster knows it as ${id}`,
      remedy: `keep its data, and restart it with the id ${id}`
    }))

/** A member that has just started needs a moment to connect. */
const linkMillisMax = 30_000

const linkFaults: Readonly<Record<string, readonly [string, string]>> = {
  refused: ["connection refused", "check the firewall and the announced peer addresses"],
  timedOut: ["no answer in time", "check the firewall, the network and the announced peer addresses"],
  nameNotFound: ["host name not found", "check DNS and the announced peer addresses"],
  certificate: ["a certificate is refused", "correct the peer certificates, or the CA that the members trust"]
}

/** Why a connection between members fails, to append to a sentence, and what to do. The error's own text holds ports and times that change. */
export const linkFault = ({ cause, detail }: MemberSilence, peerAddress: string) => {
  const [why, remedy = "check the network, the peer addresses and the peer certificates"] =
    linkFaults[cause] ?? []
  const mayBeStale = (cause === "refused" || cause === "timedOut") && !/^(\[|[\d.]+:)/.test(peerAddress)
  return {
    why: why === undefined ? "" : ` (${/x509: [^:]*/.exec(detail)?.[0] ?? why})`,
    remedy: mayBeStale ? `${remedy}; on a member's host, DNS may still give an old address` : remedy
  }
}

/**
 * An etcd member whose peer port is closed still works, over the connections that it opens. Without that refusal, one end's word is not enough:
 * etcd 3.7 goes on counting a connection whose packets are dropped.
 */
const dialsOut = ({ last, peerPort }: View["running"][number], to: string): boolean =>
  peerPort?.state === "refused" && last.links.get(to) === "up"

/** Cuts between members that both work. While there is a leader, they stop nothing until one end leads. */
const cutLinks = ({ leader, running }: View): ReadonlyArray<Finding> => {
  const working = running.filter(({ state }) => state !== "cutOff")
  return working.flatMap(({ id, last, name }) => {
    const cuts = working.flatMap((other) => {
      const link = last.links.get(other.id) ?? "up"
      return link === "up" || other.id === last.leader
        ? []
        : [{ ...other, ...linkFault(link, other.peerAddress) }]
    })
    return [...Map.groupBy(cuts, ({ why }) => why)].map(([why, same]): Finding => ({
      code: "linkDown",
      impairs: same.every((other) => dialsOut(other, id)) ? undefined : "link",
      level: leader === undefined && why !== "" ? "problem" : "note",
      problemAfterMillis: linkMillisMax,
      members: [name, ...namesOf(same)],
      summary: `${name} has no connection to ${listed(same.map((one) => (why === "" ? one.name : `${one.name} at ${one.peerAddress}`)))}${why}`,
      remedy: same[0]?.remedy
    }))
  })
}

/** Members that have no connection to the leader, by the word of either end, where no other finding says why. */
const unlinked = ({ leader, running }: View, known: ReadonlyArray<Finding>): ReadonlyArray<Finding> =>
  running
    .filter(({ state }) => state === "cutOff")
    .filter(({ name }) => !known.some(({ level, members }) => level !== "note" && members.includes(name)))
    .flatMap(({ id, last: { links }, name, peerAddress, peerOrigin }): ReadonlyArray<Finding> => {
      const others = [...links].filter(([other]) => other !== id)
      const isAlone = others.length > 0 && others.every(([, link]) => link !== "up")
      const ends = [links.get(leader?.id ?? ""), leader?.answers?.last.links.get(id)]
      if (!isAlone && ends.every((link = "up") => link === "up")) return []
      const [whom, where] = isAlone ? ["any other member", "theirs"] : [leader?.name, leader?.peerAddress]
      return [
        {
          code: "linkDown",
          level: "problem",
          members: [name],
          summary: `${name} runs, but has no connection to ${whom}, so it does not follow the leader`,
          remedy: `check the firewall and the network between its peer address ${peerAddress} and ${where}${peerOrigin?.startsWith("https:") === true ? ", and the peer certificates" : ""}`
        }
      ]
    })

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
