/** The reading of one Raft cluster. */
import type { EngineMember, EngineReading, ReplicaCopy, Unchecked } from "../../../EngineReading.ts"
import { listed } from "../../diagnosis/core/names.ts"
import { applyRules, type Rule } from "../../diagnosis/core/rule.ts"
import type { NodeState } from "../RaftSurvey.ts"
import { earlierFacts, type RaftFacts } from "./RaftFacts.ts"
import { canSpare, type ClusterView, isElecting, type MemberView, quorumOf } from "./view/ClusterView.ts"
import { namesOf } from "./wording.ts"

type View = ClusterView<NodeState>

/** What an engine adds. */
export interface EngineParts<State extends NodeState, Facts> {
  readonly rules: ReadonlyArray<Rule<Facts>>
  readonly unchecked: ReadonlyArray<Unchecked>
  /** How to go on if a majority of the voters is gone for good. */
  readonly recovery: string
  readonly storageOf: (state: State) => EngineMember["storage"]
  /** The settings that matter, in which a learner differs from every voter. */
  readonly differsIn: (learner: string) => ReadonlyArray<string>
  /** The number that never falls, and how to read it from a member. */
  readonly position: { readonly name: string; readonly of: (state: State) => number | undefined }
}

/** The reading of the cluster whose group has this name. */
export const raftReading = <State extends NodeState, Facts extends RaftFacts<State>>(
  group: string,
  facts: Facts,
  { differsIn, position, recovery, rules, storageOf, unchecked }: EngineParts<State, Facts>
): EngineReading => ({
  members: facts.members.map((member) => memberOf(member, member.answers && storageOf(member.answers.last))),
  groups: [
    {
      kind: "group",
      name: group,
      rule: "quorum",
      leader: facts.leader?.name,
      copies: facts.members.map((member) => replicaOf(facts, member, member.isVoter ? [] : differsIn(member.name))),
      position: { name: position.name, value: highestOf(facts, position.of) },
      ...(isElecting(facts) && { isFailingOver: true }),
      ...(facts.leader === undefined && {
        recovery: `bring the missing voters back with their data; only if they are gone for good, ${recovery}`
      })
    }
  ],
  findings: applyRules(rules, facts, earlierFacts(facts)),
  unchecked: [...unchecked, ...unreadCertificates(facts), ...limits(facts)]
})

/** A member that has just started reports 0, or an old figure, until a leader has committed an entry. */
const highestOf = <State extends NodeState>(
  { leader, running }: ClusterView<State>,
  read: (state: State) => number | undefined
): number | undefined => {
  const highest = Math.max(0, ...running.flatMap(({ last }) => read(last) ?? []))
  return leader === undefined || highest === 0 ? undefined : highest
}

/** What a reading says that has not read the members' data. */
export const dataUnread: Unchecked = {
  what: "whether the members' data is undamaged and equal",
  needs: "coterie check, which reads it",
  isLimit: true
}

/** The steps that depend on whether the replicas are sound: those after which a damaged replica could lead. */
export const choiceOfLeader = ({ members }: View): Unchecked["blocks"] => {
  const voters = namesOf(members.filter(({ isVoter }) => isVoter))
  // A member that hangs uses up the time for reading the others, and its restart must not be refused for that.
  const isComplete = members.every(({ silence }) => silence === undefined)
  return isComplete && voters.length > 1 ? { failover: voters, handover: voters } : undefined
}

const unreadCertificates = ({ handshakes, members, peers }: RaftFacts): ReadonlyArray<Unchecked> => {
  const clients = namesOf(handshakes.filter(({ failure }) => (failure?.cause ?? "certificate") !== "certificate"))
  const down = namesOf(members.filter(({ state }) => state === "down"))
  const unread = namesOf(peers.filter(({ chain, name }) => chain.length === 0 && !down.includes(name)))
  return [
    clients.length > 0 && { what: `the certificate of ${listed(clients)}`, needs: "a direct TLS connection" },
    unread.length > 0 && {
      what: `the peer certificate of ${listed(unread)}`,
      needs: "a TLS connection to the peer port"
    },
    peers.length > 0 && {
      what: "whether the members accept the CA of each other's peer certificates",
      needs: "their logs",
      isLimit: true
    }
  ].filter((entry) => entry !== false)
}

const limits = (view: View): ReadonlyArray<Unchecked> => {
  const down = namesOf(
    view.members.filter(
      ({ peerPort, silence, state }) =>
        state === "down" && silence?.cause === "refused" && peerPort?.state !== "answers"
    )
  )
  const voters = view.members.filter(({ isVoter }) => isVoter).length
  return [
    down.length > 0 && {
      what: `whether ${listed(down)} can start, or ${down.length === 1 ? "runs" : "run"} at another address`,
      needs: `the log there${canSpare(view, down) ? "; a member whose data is lost or damaged must be removed, and added again" : ""}`
    },
    (voters === 1 || voters % 2 === 0) && {
      what: "nodes outside the list of members: removed, dropped by a forced recovery, never joined, or running as a cluster of their own",
      needs: "a check at each node's URL"
    },
    {
      what: "free disk space and memory, slow requests, repeated elections and drifting clocks",
      needs: "monitoring over time"
    }
  ].flatMap((entry) => (entry === false ? [] : [{ ...entry, isLimit: true }]))
}

const memberOf = (member: MemberView<NodeState>, storage: EngineMember["storage"]): EngineMember => {
  const { answers, id, isOutOfReach, isReachedByPeers, name, origin, peerAddress, silence } = member
  return {
    name,
    aliases: id === name ? [peerAddress] : [id, peerAddress],
    address: origin ?? peerAddress,
    // The configured URL often names localhost.
    host: peerAddress.replace(/:\d+$/, ""),
    version: answers?.last.version,
    runId: answers?.last.runId,
    silence,
    isReachedByPeers,
    ...(isOutOfReach && { isOutOfReach }),
    ...(storage && { storage })
  }
}

const replicaOf = (
  { leader, members }: View,
  member: MemberView<NodeState>,
  differsIn: ReadonlyArray<string>
): ReplicaCopy => {
  const named = member.answers?.last.leader
  const other = leader === undefined || named === leader.id ? undefined : named
  const isFollower = member.isVoter && leader !== undefined && member.id !== leader.id
  const failsReads =
    isFollower &&
    member.answers?.last.isConfirmed === false &&
    members.filter(({ answers, isVoter }) => isVoter && answers?.last.isConfirmed === true).length >= quorumOf(members)
  return {
    member: member.name,
    canLead: member.isVoter,
    state: member.state,
    follows: members.find(({ id }) => id === other)?.name ?? other,
    ...(failsReads && { failsReads }),
    ...(differsIn.length > 0 && { differsIn })
  }
}
