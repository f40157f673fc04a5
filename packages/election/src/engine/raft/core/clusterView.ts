/** Turns the answers of single nodes into one view: who the members are, who leads, and the state of each copy. */
import { isDowngrade } from "../../../core/isDowngrade.ts"
import { quorumSize } from "../../../core/quorumSize.ts"
import type { MemberSilence, ReplicaCopy } from "../../../EngineReading.ts"
import type { ListedMember, NodeState, PeerPort, RaftSurvey } from "../RaftSurvey.ts"
import { isLocalOnly, isLoopback } from "./addresses.ts"
import { type Progress, progressOf } from "./progressOf.ts"

/** The first and the latest answer of a node. They are the same if it was asked once. */
export interface Answers<State extends NodeState> {
  readonly origin: string
  readonly first: State
  readonly last: State
  /** Undefined if it was asked once. */
  readonly millisBetween: number | undefined
}

type Survey<State extends NodeState> = Omit<RaftSurvey<State>, "answers"> & {
  readonly answers: ReadonlyArray<Answers<State>>
}

/** A member, with its answers or the cause of its silence. `origin` is where it was asked. */
interface AskedMember<State extends NodeState> extends ListedMember {
  readonly answers: Answers<State> | undefined
  readonly silence: MemberSilence | undefined
  readonly isReachedByPeers: boolean | undefined
  /** A follower gets its heartbeats, though it is silent. */
  readonly isHeard?: boolean
  /** The leader's word about a silent member. */
  readonly progress?: Progress | undefined
  readonly peerPort: PeerPort | undefined
  /** The peer address that a node with its id has now, if the member does not answer at its own. */
  readonly movedTo: string | undefined
  /** The node that has its peer address now, if its id is no member's. */
  readonly renamed?: State | undefined
  /** Why the address that it announces to clients fails, if it answers at another one. */
  readonly announcedSilence?: MemberSilence | undefined
}

/** A member, and the state of its copy. */
export interface MemberView<State extends NodeState> extends AskedMember<State> {
  readonly state: ReplicaCopy["state"]
  /** It is silent only from here: nothing but the configured URL answers, and the cluster works and reports this member as up. */
  readonly isOutOfReach: boolean
}

/** A member that answered. */
export interface RunningMember<State extends NodeState> extends MemberView<State>, Answers<State> {
  readonly origin: string
}

/** One cluster. */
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

/** Judges a survey. */
export const clusterView = <State extends NodeState>(given: RaftSurvey<State>): ClusterView<State> => {
  const answers = given.answers.map(({ first, last = first, millisBetween, origin }) => ({
    origin,
    first,
    last,
    millisBetween
  }))
  const survey = { ...given, answers }
  const reference = referenceOf(survey)
  const listed = (reference?.members ?? survey.remembered).toSorted((a, b) => (a.name < b.name ? -1 : 1))
  const own = survey.answers.filter(({ last }) => !isForeign(last, listed, reference?.clusterId))
  const asked = listed.map((member) => askedMember(member, survey, own))
  const leader = leaderOf(asked)
  const members = withStates(asked, leader, outOfReach(asked, leader, survey.local))
  return {
    local: survey.local,
    members,
    running: members.flatMap((member) => (member.answers ? [{ ...member, ...member.answers }] : [])),
    leader: members.find(({ id }) => id === leader?.id),
    strays: survey.answers
      .toSorted((a, b) => (a.origin < b.origin ? -1 : 1))
      .filter(
        ({ last, origin }) =>
          last.id !== undefined &&
          !members.some(
            (member) => member.origin === origin || (member.answers !== undefined && isNode(member, last))
          )
      )
  }
}

/** Whether asking again could change the view: an election may be under way, or a member may be about to catch up. */
export const isChanging = ({ leader, members, running }: ClusterView<NodeState>): boolean => {
  if (leader === undefined) return running.filter(({ isVoter }) => isVoter).length >= quorumOf(members)
  const isLeaderProven = leader.answers !== undefined || running.some(({ last }) => last.isConfirmed === true)
  return !isLeaderProven || running.some(({ last, state }) => last.log !== undefined && state !== "current")
}

/** Whether the leader is gone, and a quorum of voters that reach each other is left to elect another. */
export const isElecting = ({ leader, members, running }: ClusterView<NodeState>): boolean => {
  const voters = running.filter(({ isVoter, last }) => isVoter && last.log !== undefined)
  const isGone = (id: string | undefined) =>
    members.some((member) => member.id === id && member.state === "down")
  return (
    leader === undefined &&
    voters.length >= quorumOf(members) &&
    voters.some(({ first, last }) => isGone(first.leader) || isGone(last.leader)) &&
    voters.every(({ last }) => voters.every(({ id }) => (last.links.get(id) ?? "up") === "up"))
  )
}

/** The members that are silent, have no leader, or lack a connection to or from another that works. */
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

/** Whether the reading proves a leader, and a quorum of current copies beside these members. Only then may their data go. */
export const canSpare = (
  { leader, members, running }: ClusterView<NodeState>,
  names: ReadonlyArray<string>
): boolean =>
  leader !== undefined &&
  running.filter(({ isVoter, name, state }) => isVoter && state === "current" && !names.includes(name))
    .length >= quorumOf(members)

/** The member whose id this node has, at another peer address. */
export const twinOf = ({ members }: ClusterView<NodeState>, { id, peerAddress }: NodeState) =>
  members.find((member) => member.id === id && (peerAddress ?? member.peerAddress) !== member.peerAddress)

/** The address that a member announces to clients. The configured node may have been asked at another. */
export const announcedBy = ({ running }: ClusterView<NodeState>, id: string): string | undefined =>
  running
    .flatMap(({ last }) => last.members)
    .find((member) => member.id === id && member.origin !== undefined)?.origin

/** Whether the list shows that clients on other hosts cannot use this member. On one machine, any loopback address will do. */
export const isHiddenFromClients = (
  view: ClusterView<NodeState>,
  { id, peerAddress }: ListedMember
): boolean => isLocalOnly(announcedBy(view, id) ?? "") && !isLoopback(peerAddress)

const quorumOf = (members: ReadonlyArray<ListedMember>): number =>
  quorumSize(Math.max(1, members.filter(({ isVoter }) => isVoter).length))

const isNode = (member: ListedMember, node: Pick<NodeState, "id" | "peerAddress">): boolean =>
  member.id === node.id && (node.peerAddress ?? member.peerAddress) === member.peerAddress

const lists = ({ members }: NodeState, node: NodeState): boolean =>
  members.some((member) => isNode(member, node))

const areOneCluster = (a: NodeState, b: NodeState): boolean =>
  (a.clusterId ?? b.clusterId) === (b.clusterId ?? a.clusterId) &&
  lists(a, b) &&
  (b.members.length === 0 || lists(b, a))

/**
 * The node whose list of members counts: the most advanced one of the largest set of nodes that list each other. The local node only breaks a
 * tie, because it may be the one that was removed, or bootstrapped anew.
 */
const referenceOf = ({ answers, local }: Survey<NodeState>): NodeState | undefined => {
  const nodes = answers
    .toSorted((a, b) => Number(b.origin === local) - Number(a.origin === local))
    .map(({ last }) => last)
    .filter(({ members }) => members.length > 0)
  const [largest = []] = nodes
    .map((node) => nodes.filter((other) => other === node || areOneCluster(node, other)))
    .toSorted((a, b) => b.length - a.length)
  return largest.toSorted(
    (a, b) =>
      Number(b.leader !== undefined) - Number(a.leader !== undefined) ||
      (b.log?.committed ?? 0) - (a.log?.committed ?? 0)
  )[0]
}

/** `--force-new-cluster` keeps etcd's cluster id, and rqlite has none. Such a node shares no other member with the cluster. */
const isForeign = (node: NodeState, listed: ReadonlyArray<ListedMember>, clusterId: string | undefined) => {
  if ((node.clusterId ?? clusterId) !== (clusterId ?? node.clusterId)) return true
  const others = listed.filter(({ id }) => id !== node.id)
  return (
    node.leader !== undefined &&
    node.members.length > 0 &&
    others.length > 0 &&
    !others.some((other) => node.members.some((member) => isNode(other, member)))
  )
}

const appliedBy = ({ last }: Answers<NodeState>): number => last.log?.applied ?? 0

const askedMember = <State extends NodeState>(
  member: ListedMember,
  survey: Survey<State>,
  own: ReadonlyArray<Answers<State>>
): AskedMember<State> => {
  const origin = originOf(member, survey)
  // A member may answer both at its own address and through a load balancer.
  const found = own
    .filter(({ last }) => isNode(member, last))
    .toSorted(
      (a, b) =>
        appliedBy(b) - appliedBy(a) || Number(b.origin === survey.local) - Number(a.origin === survey.local)
    )
  const answers = found[0] ?? own.find((node) => node.origin === origin && node.last.id === undefined)
  const peerPort = survey.peerPorts?.get(member.id)
  if (answers !== undefined)
    return {
      ...member,
      isVoter: member.isVoter && answers.last.lacksVote !== true,
      origin: answers.origin,
      answers,
      peerPort,
      announcedSilence: isElsewhere(found, [origin, survey.local])
        ? silenceAt(origin, survey, own)
        : failureOfAnnounced(answers, survey),
      silence: undefined,
      isReachedByPeers: undefined,
      movedTo: undefined
    }
  const links = own.flatMap(({ last }) => last.links.get(member.id) ?? [])
  const link = links.find((one) => one !== "up")
  const movedTo = own.find(({ last }) => last.id === member.id && !isNode(member, last))?.last.peerAddress
  const moved: MemberSilence | undefined =
    movedTo === undefined
      ? undefined
      : { cause: "staleAddress", detail: `it runs with the Raft address ${movedTo}` }
  return {
    ...member,
    origin,
    answers,
    peerPort,
    movedTo,
    renamed: own.find(({ last }) => hasNewId(member, last))?.last,
    silence:
      moved ??
      foreignAt(peerPort, own) ??
      silenceAt(origin, survey, own) ??
      silenceByPeers(member, link, survey),
    isHeard: own.some(({ last }) => last.leader === member.id && last.hearsLeader === true),
    progress: reportedProgress(member, links, survey),
    isReachedByPeers: links.length === 0 ? undefined : links.includes("up")
  }
}

const silenceByPeers = (
  { peerAddress }: ListedMember,
  link: MemberSilence | undefined,
  { silences }: Survey<NodeState>
): MemberSilence => silences.get(peerAddress) ?? (link && { ...link, isOfPeerPort: true }) ?? notAsked

const reportedProgress = (
  { id }: ListedMember,
  links: ReadonlyArray<unknown>,
  { leaderReport }: Survey<NodeState>
) => {
  const progress = leaderReport && progressOf(leaderReport).get(id)
  // Each failed snapshot makes the leader drop its connection for a moment.
  return links.every((link) => link === "up") || progress === "snapshotsFail" ? progress : undefined
}

/** Behind NAT a host may not reach its own public address, so a timeout there proves nothing. */
const failureOfAnnounced = ({ origin }: Answers<NodeState>, { announcedSilence, local }: Survey<NodeState>) =>
  origin === local && ["refused", "nameNotFound", "certificate"].includes(announcedSilence?.cause ?? "")
    ? announcedSilence
    : undefined

/** Whether a member has answered, and at none of these origins. */
const isElsewhere = (found: ReadonlyArray<Answers<NodeState>>, origins: ReadonlyArray<string | undefined>) =>
  found.length > 0 && found.every(({ origin }) => !origins.includes(origin))

const hasNewId = (member: ListedMember, { id, members, peerAddress }: NodeState): boolean =>
  peerAddress === member.peerAddress && [member, ...members].every((one) => one.id !== id)

const foreignAt = (
  port: PeerPort | undefined,
  own: ReadonlyArray<Answers<NodeState>>
): MemberSilence | undefined => {
  const ours = own.flatMap(({ last }) => last.clusterId ?? [])
  return port?.clusterId === undefined || ours.length === 0 || ours.includes(port.clusterId)
    ? undefined
    : { cause: "otherCluster", detail: "its peer port gives another cluster id" }
}

const notAsked: MemberSilence = { cause: "unknown", detail: "it has no address that can be asked" }

/** rqlite lists an address only while it reaches the member, so any node's list will do, and so will the previous one. */
const originOf = (member: ListedMember, { answers, local, remembered }: Survey<NodeState>) => {
  const before = remembered.find((known) => isNode(member, known))?.origin
  const here = answers.find(({ origin }) => origin === local)?.last
  // Another node may have taken the local node's id, so its peer address must fit too.
  if (before === local && (here?.id === undefined || isNode(member, here))) return local
  const advertised = [member, ...answers.flatMap(({ last }) => last.members)].find(
    (entry) => isNode(member, entry) && entry.origin !== undefined
  )
  return advertised?.origin ?? before
}

const silenceAt = (
  origin: string | undefined,
  { answers, local, silences }: Survey<NodeState>,
  own: ReadonlyArray<Answers<NodeState>>
): MemberSilence | undefined => {
  if (origin === undefined) return undefined
  if (isDowngrade(local, origin)) return notAsked
  const other = answers.find((node) => node.origin === origin)
  if (other === undefined) return silences.get(origin)
  const { id, members, peerAddress } = other.last
  if (!own.includes(other)) {
    const detail = members.length === 1 ? "it is that cluster's only member" : "it has other members"
    return { cause: "otherCluster", detail }
  }
  const name = members.find((member) => member.id === id)?.name ?? id
  const detail = `${name} answers there${peerAddress === undefined ? "" : `, with the Raft address ${peerAddress}`}`
  return { cause: "staleAddress", detail }
}

/** Whether a silent member may still be at work. */
const mayTakePart = ({ isHeard, isReachedByPeers, silence }: AskedMember<NodeState>): boolean => {
  if (isHeard === true) return true
  if (silence?.cause === "otherCluster" || silence?.cause === "loading") return false
  return isReachedByPeers ?? (silence?.cause === "login" || silence?.cause === "certificate")
}

/** The leader of the latest term, unless it denies that, or is down. */
const leaderOf = <State extends NodeState>(members: ReadonlyArray<AskedMember<State>>) =>
  members
    .flatMap(({ answers }) => answers?.last ?? [])
    .toSorted((a, b) => (b.log?.term ?? 0) - (a.log?.term ?? 0))
    .flatMap(({ isConfirmed, leader }) =>
      members.filter((member) => {
        if (member.id !== leader) return false
        return member.answers
          ? member.answers.last.leader === leader
          : mayTakePart(member) || isConfirmed === true
      })
    )[0]

/** The ids of the members that a forwarded port, a proxy or a firewall hides. */
const outOfReach = (
  members: ReadonlyArray<AskedMember<NodeState>>,
  leader: ListedMember | undefined,
  local: string
): ReadonlyArray<string> => {
  const [only, second] = members.flatMap(({ answers }) => answers ?? [])
  if (
    only?.origin !== local ||
    second !== undefined ||
    leader === undefined ||
    only.last.isConfirmed === false
  )
    return []
  const own = only.last.members.find(({ id }) => id === only.last.id)?.origin ?? local
  // Such an address fails from here by design, if the member that answers announces the same kind.
  const isByDesign = (origin: string) =>
    [origin, own].every(isLocalOnly) || [origin, own].every((one) => isDowngrade(local, one))
  return members
    .filter(({ isReachedByPeers, movedTo }) => isReachedByPeers === true && movedTo === undefined)
    .filter(
      ({ origin = "", silence }) =>
        ["refused", "timedOut", "nameNotFound"].includes(silence?.cause ?? "") || isByDesign(origin)
    )
    .map(({ id }) => id)
}

const silentState = (
  member: AskedMember<NodeState>,
  leader: ListedMember | undefined
): ReplicaCopy["state"] => {
  // Peers notice a frozen process only after seconds.
  const isFrozen = leader === undefined && member.silence?.cause === "timedOut"
  if (mayTakePart(member) && !isFrozen) return "unknown"
  const isRefusedByPeers = member.silence?.cause === "certificate" && member.silence.isOfPeerPort === true
  return member.movedTo !== undefined || isRefusedByPeers ? "cutOff" : "down"
}

const withStates = <State extends NodeState>(
  members: ReadonlyArray<AskedMember<State>>,
  leader: ListedMember | undefined,
  hidden: ReadonlyArray<string>
): ReadonlyArray<MemberView<State>> => {
  // Later answers are compared with the first ones, so steady writes leave no member behind.
  const target = Math.max(0, ...members.map(({ answers }) => answers?.first.log?.committed ?? 0))
  const isConfirmed = members.some(({ answers }) => answers?.last.isConfirmed === true)
  const counted = members.filter(
    (member) => member.isVoter && (member.answers !== undefined || mayTakePart(member))
  )
  const hidesQuorum = leader !== undefined && isConfirmed && counted.length < quorumOf(members)
  const unanswered = (member: AskedMember<State>): ReplicaCopy["state"] => {
    // A leader has every committed entry, and a follower's linearizable read has passed through it.
    const isProven = members.some(
      ({ answers }) => answers?.last.leader === member.id && answers.last.isConfirmed === true
    )
    if (
      (isProven || hidden.includes(member.id)) &&
      member.id === leader?.id &&
      member.isReachedByPeers === true
    )
      return "current"
    // Raft sends entries and asks for votes by address.
    const { leader: followed, log } = member.renamed ?? {}
    if (leader !== undefined && followed === leader.id && (log?.applied ?? -1) >= target) return "current"
    return hidesQuorum ? "unknown" : silentState(member, leader)
  }
  const stateOf = (member: AskedMember<State>): ReplicaCopy["state"] => {
    if (member.progress !== undefined) return member.progress === "keepsUp" ? "current" : "behind"
    if (member.answers === undefined) return unanswered(member)
    if (leader === undefined) return "current"
    const { last, millisBetween } = member.answers
    if (last.hidesLeader === true) return "unknown"
    if (last.leader !== leader.id) return "cutOff"
    if (last.log === undefined) return member.id === leader.id ? "current" : "behind"
    if (last.log.applied < target) return "behind"
    if (!isConfirmed || last.isConfirmed !== false) return "current"
    // One read may fail because our own process was slow.
    return millisBetween === undefined ? "behind" : "cutOff"
  }
  return members.map((member) => ({
    ...member,
    state: stateOf(member),
    isOutOfReach: hidden.includes(member.id)
  }))
}
