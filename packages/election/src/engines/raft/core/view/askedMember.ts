/** Finds a member's responses, or the reason why it did not respond. */
import type { MemberSilence } from "../../../../EngineReading.ts"
import { isDowngrade } from "../../../core/isDowngrade.ts"
import type { ListedMember, NodeState, PeerPort } from "../../RaftSurvey.ts"
import { progressOf } from "../progressOf.ts"
import type { Answers, AskedMember, Survey } from "./ClusterView.ts"
import { isNode } from "./identity.ts"

const appliedBy = ({ last }: Answers<NodeState>): number => last.log?.applied ?? 0

/** The member with what the survey found about it. `own` are the answers of this cluster's nodes. */
export const askedMember = <State extends NodeState>(
  member: ListedMember,
  survey: Survey<State>,
  own: ReadonlyArray<Answers<State>>
): AskedMember<State> => {
  const origin = originOf(member, survey)
  // A member may answer both at its own address and through a load balancer.
  const found = own
    .filter(({ last }) => isNode(member, last))
    .toSorted(
      (a, b) => appliedBy(b) - appliedBy(a) || Number(b.origin === survey.local) - Number(a.origin === survey.local)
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
    movedTo === undefined ? undefined : { cause: "staleAddress", detail: `it runs with the Raft address ${movedTo}` }
  return {
    ...member,
    origin,
    answers,
    peerPort,
    movedTo,
    renamed: own.find(({ last }) => hasNewId(member, last))?.last,
    silence:
      moved ?? foreignAt(peerPort, own) ?? silenceAt(origin, survey, own) ?? silenceByPeers(member, link, survey),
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

const reportedProgress = ({ id }: ListedMember, links: ReadonlyArray<unknown>, { leaderReport }: Survey<NodeState>) => {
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

const foreignAt = (port: PeerPort | undefined, own: ReadonlyArray<Answers<NodeState>>): MemberSilence | undefined => {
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
