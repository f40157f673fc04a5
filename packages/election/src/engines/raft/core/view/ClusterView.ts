/** The view of one Raft cluster, and what can be read from it. */
import { quorumSize } from "../../../../core/quorumSize.ts"
import type { MemberSilence, ReplicaCopy } from "../../../../EngineReading.ts"
import type { ListedMember, NodeState, PeerPort, RaftSurvey } from "../../RaftSurvey.ts"
import { isLocalOnly, isLoopback } from "../addresses.ts"
import type { Progress } from "../progressOf.ts"

/** The first and the latest answer of a node. They are the same if it was asked once. */
export interface Answers<State extends NodeState> {
  readonly origin: string
  readonly first: State
  readonly last: State
  /** Undefined if it was asked once. */
  readonly millisBetween: number | undefined
}

/** A survey in which each node has a latest answer. */
export type Survey<State extends NodeState> = Omit<RaftSurvey<State>, "answers"> & {
  readonly answers: ReadonlyArray<Answers<State>>
}

/** A member, with its answers or the reason why it is unreachable. `origin` is where it was asked. */
export interface AskedMember<State extends NodeState> extends ListedMember {
  readonly answers: Answers<State> | undefined
  readonly silence: MemberSilence | undefined
  readonly isReachedByPeers: boolean | undefined
  /** A follower gets its heartbeats, though it does not respond to us. */
  readonly isHeard?: boolean
  /** What the leader reports about a member that we cannot reach. */
  readonly progress?: Progress | undefined
  readonly peerPort: PeerPort | undefined
  /** The peer address that a node with its id has now, if the member does not answer at its own. */
  readonly movedTo: string | undefined
  /** The node that has its peer address now, if its id is no member's. */
  readonly renamed?: State | undefined
  /** Why the address that it announces to clients fails, if it answers at another one. */
  readonly announcedSilence?: MemberSilence | undefined
}

/** A member, and the state of its replica. */
export interface MemberView<State extends NodeState> extends AskedMember<State> {
  readonly state: ReplicaCopy["state"]
  /**
   * It is unreachable only from here: nothing but the configured URL answers, and the cluster works and reports this
   * member as up.
   */
  readonly isOutOfReach: boolean
}

/** A member that answered. */
export interface RunningMember<State extends NodeState> extends MemberView<State>, Answers<State> {
  readonly origin: string
}

export interface ClusterView<State extends NodeState> {
  /** Origin of the configured node. */
  readonly local: string
  /** Sorted by name; empty if no node has ever listed them. */
  readonly members: ReadonlyArray<MemberView<State>>
  readonly running: ReadonlyArray<RunningMember<State>>
  readonly leader: MemberView<State> | undefined
  /** Nodes that answered, and are not at the address of any member. */
  readonly strays: ReadonlyArray<Answers<State>>
}

/** Whether asking again could change the view: an election may be in progress, or a member may be about to catch up. */
export const isChanging = ({ leader, members, running }: ClusterView<NodeState>): boolean => {
  if (leader === undefined) return running.filter(({ isVoter }) => isVoter).length >= quorumOf(members)
  const isLeaderProven = leader.answers !== undefined || running.some(({ last }) => last.isConfirmed === true)
  return !isLeaderProven || running.some(({ last, state }) => last.log !== undefined && state !== "current")
}

/** Whether the leader is gone, and a quorum of voters that reach each other is left to elect another. */
export const isElecting = ({ leader, members, running }: ClusterView<NodeState>): boolean => {
  const voters = running.filter(({ isVoter, last }) => isVoter && last.log !== undefined)
  const isGone = (id: string | undefined) => members.some((member) => member.id === id && member.state === "down")
  return (
    leader === undefined &&
    voters.length >= quorumOf(members) &&
    voters.some(({ first, last }) => isGone(first.leader) || isGone(last.leader)) &&
    voters.every(({ last }) => voters.every(({ id }) => (last.links.get(id) ?? "up") === "up"))
  )
}

/** The members that are unreachable, have no leader, or lack a connection to or from another that works. */
export const unwellOf = <State extends NodeState>({
  leader,
  members,
  running
}: ClusterView<State>): ReadonlyArray<MemberView<State>> =>
  members.filter(
    ({ answers, id, state }) =>
      leader === undefined ||
      answers === undefined ||
      state === "cutOff" ||
      running.some(
        (other) =>
          other.state !== "cutOff" &&
          [other.last.links.get(id), answers.last.links.get(other.id)].some((link = "up") => link !== "up")
      )
  )

/**
 * Whether the reading proves a leader, and a quorum of current replicas beside these members. Only then may their data
 * go.
 */
export const canSpare = ({ leader, members, running }: ClusterView<NodeState>, names: ReadonlyArray<string>): boolean =>
  leader !== undefined &&
  running.filter(({ isVoter, name, state }) => isVoter && state === "current" && !names.includes(name)).length >=
    quorumOf(members)

/** The member whose id this node has, at another peer address. */
export const twinOf = ({ members }: ClusterView<NodeState>, { id, peerAddress }: NodeState) =>
  members.find((member) => member.id === id && (peerAddress ?? member.peerAddress) !== member.peerAddress)

/** The address that a member announces to clients. The configured node may have been asked at another. */
export const announcedBy = ({ running }: ClusterView<NodeState>, id: string): string | undefined =>
  running.flatMap(({ last }) => last.members).find((member) => member.id === id && member.origin !== undefined)?.origin

/**
 * Whether the list shows that clients on other hosts cannot use this member. On one machine, any loopback address will
 * do.
 */
export const isHiddenFromClients = (view: ClusterView<NodeState>, { id, peerAddress }: ListedMember): boolean =>
  isLocalOnly(announcedBy(view, id) ?? "") && !isLoopback(peerAddress)

/** How many voters a majority takes. */
export const quorumOf = (members: ReadonlyArray<ListedMember>): number =>
  quorumSize(Math.max(1, members.filter(({ isVoter }) => isVoter).length))
