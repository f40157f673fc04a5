/** Combines the nodes' reports, and the last reading where there is one, into the coordinator's picture of each group. */
import { type HostedReplica, nodeOfReplica, type ReplicaIntent } from "@coterie/rebalancer/replicas"

import type { ListedGroup } from "../list/Listing.ts"
import type { LocalView } from "../messages.ts"
import type { ReportedReplica } from "./doubts.ts"
import { type Identified, identify, keptStrays, mustStop } from "./identify.ts"
import { areSame } from "./identity.ts"
import { type Holding, nodeOfMember, responds, type Sources } from "./Sources.ts"
import type { Track } from "./Track.ts"

export interface MemberPicture {
  readonly name: string
  /** Undefined for a member that is not ours. */
  readonly node: string | undefined
  readonly isVoter: boolean
  readonly isUp: boolean
  /** It may be replaced. */
  readonly isDead: boolean
}

export interface GroupPicture extends Holding, Identified {
  readonly group: string
  /** Undefined if the group is to be left alone. */
  readonly wanted: number | undefined
  /** Its entry in the agents' list, if they own it. */
  readonly entry?: ListedGroup | undefined
  readonly leader: string | undefined
  /** Why it fails its clients, by the diagnosis of an agent beside a member. */
  readonly outage: string | undefined
  /** Empty if no replica responds. */
  readonly members: ReadonlyArray<MemberPicture>
  readonly voters: ReadonlyArray<MemberPicture>
  /** The intents that were not given up. */
  readonly moves: ReadonlyArray<ReplicaIntent>
  /** The replicas that are no members and have no intent. */
  readonly strays: ReadonlyArray<ReportedReplica>
  /** For each stray that must keep its data, the reason. */
  readonly kept: ReadonlyMap<string, string>
  /** The reports alone show the wanted voters, all of them well, and nothing else. They also agree with the last reading. */
  readonly isSettled: boolean
  readonly track: Track | undefined
}

/** Even with `--dead`, a voter must be unreachable for this long: it may only be restarting. */
const writtenOffMillis = 5000

/** Every group that is wanted, or of which a node has a replica. */
export const pictureGroups = (sources: Sources): ReadonlyMap<string, GroupPicture> => {
  const byGroup = new Map<string, Array<Holding>>([...sources.wanted.keys()].map((group) => [group, []]))
  for (const { holdings } of sources.nodes.values())
    for (const [group, holding] of holdings) byGroup.set(group, [...(byGroup.get(group) ?? []), holding])
  const groups = [...byGroup].map(([group, holdings]) => combine(group, holdings, sources))
  const existing = groups.filter(({ replicas, wanted }) => wanted !== undefined || replicas.length > 0)
  return new Map(existing.map((picture) => [picture.group, picture]))
}

export const pictureGroup = (group: string, sources: Sources): GroupPicture =>
  combine(
    group,
    [...sources.nodes.values()].flatMap(({ holdings }) => holdings.get(group) ?? []),
    sources
  )

const combine = (group: string, holdings: ReadonlyArray<Holding>, sources: Sources): GroupPicture => {
  const { nodes } = sources
  const replicas = holdings.flatMap((holding) => holding.replicas)
  const intents = holdings.flatMap((holding) => holding.intents)
  const admitted = holdings.flatMap((holding) => holding.admitted)
  const records = holdings.flatMap((holding) => holding.records)
  const [wanted, track] = [sources.wanted.get(group), sources.tracks.get(group)]
  const identified = identify(group, { replicas, records }, sources)
  const { doubts, identity } = identified
  const heard = replicas.filter(({ name, node }) => responds(nodes.get(node)) && !doubts.has(name))
  const view = bestView(heard)
  const reported = view === undefined ? [] : membersIn(view, heard, nodes)
  const members = (track?.reading?.members ?? reported).map(({ answers, isVoter, name }) => {
    const node = nodeOfMember(name, nodes)
    const isDiscarded = identity?.discarded.includes(name) === true
    const isDead =
      isVoter &&
      node !== undefined &&
      (isDiscarded || isReplaceable({ group, name, node }, doubts.has(name), sources))
    return { name, node, isVoter, isUp: answers && !isDiscarded && !doubts.has(name), isDead }
  })
  const voters = members.filter(({ isVoter }) => isVoter)
  const strays = replicas.filter(({ name }) => ![...members, ...intents].some((one) => one.name === name))
  const moves = intents.filter(({ name }) => track?.givenUp.includes(name) !== true && !doubts.has(name))
  const kept = keptStrays(strays, identified, termOf(view), sources)
  const leader = track?.reading?.leader ?? view?.leader
  const outage = outageOf(group, heard, nodes)
  const held = { replicas, intents, admitted, records }
  const picture = {
    group,
    wanted,
    entry: sources.listings?.get(group)?.group,
    leader,
    outage,
    members,
    voters,
    moves,
    strays,
    kept,
    track,
    ...held,
    ...identified
  }
  return { ...picture, isSettled: isSettled(picture, reported, nodes) }
}

const outageOf = (group: string, replicas: ReadonlyArray<ReportedReplica>, nodes: Sources["nodes"]) =>
  replicas.flatMap(({ node }) => nodes.get(node)?.outages ?? []).find((one) => one.group === group)?.summary

const termOf = (view: LocalView | undefined) => (view?.leader === undefined ? undefined : view.term)

const isSettled = (
  { admitted, identity, intents, kept, strays, voters, wanted }: Omit<GroupPicture, "isSettled">,
  reported: ReturnType<typeof membersIn>,
  nodes: Sources["nodes"]
): boolean => {
  const isSteady = ({ answers, isVoter, name }: (typeof reported)[number]) => {
    if (isVoter) return answers && voters.some((voter) => voter.name === name && voter.isUp)
    // A learner that we admitted has no name until it starts. Only a reading shows its address.
    const node = nodeOfMember(name, nodes)
    return node === undefined ? admitted.length === 0 : node === name
  }
  const names = reported.filter(({ isVoter }) => isVoter).map(({ name }) => name)
  if (names.length !== wanted || voters.length !== wanted || intents.length > 0 || !reported.every(isSteady))
    return false
  return identity === undefined
    ? strays.length === 0
    : areSame(identity.voters, names) && strays.every((one) => kept.has(one.name) && !mustStop(one, identity))
}

/** Nothing is known about a member that is not ours, so it counts as healthy. */
const membersIn = (
  { learners, voters }: LocalView,
  heard: ReadonlyArray<ReportedReplica>,
  nodes: Sources["nodes"]
) =>
  [...voters, ...learners].map((name) => ({
    name,
    isVoter: voters.includes(name),
    answers:
      nodeOfMember(name, nodes) === undefined ||
      heard.some((replica) => replica.name === name && replica.follows !== undefined)
  }))

/** A replica that was cut off or removed has an old list of members, so a leader's view counts most. */
const bestView = (replicas: ReadonlyArray<ReportedReplica>): LocalView | undefined => {
  return replicas
    .filter(({ view }) => view !== undefined)
    .toSorted(
      (one, other) =>
        Number(other.follows !== undefined) - Number(one.follows !== undefined) ||
        (other.view?.term ?? 0) - (one.view?.term ?? 0) ||
        Number(other.follows === other.name) - Number(one.follows === one.name)
    )[0]?.view
}

/** Both must hold: the readings have found the voter unreachable for long enough, and its node will not bring it back as it was. */
const isReplaceable = (
  { group, name, node }: Pick<HostedReplica, "group" | "name" | "node">,
  isDoubtful: boolean,
  { nodes, replaceMillis, tracks }: Sources
): boolean => {
  const track = tracks.get(group)
  const since = track?.silentSince.get(name)
  if (track === undefined || since === undefined) return false
  const silentMillis = track.readAt - since
  const host = nodes.get(node)
  if (host === undefined) return silentMillis >= replaceMillis
  const replica = host.holdings.get(group)?.replicas.find((one) => one.name === name)
  const isLost = replica === undefined || needsRebuild(replica) || isDoubtful
  const isGone = host.state === "dead" || host.isDrained || (host.state === "up" && isLost)
  const limit = host.isWrittenOff ? Math.min(writtenOffMillis, replaceMillis) : replaceMillis
  return isGone && !host.hasTurn && silentMillis >= limit
}

/** A rebuilt replica that breaks again is left to the operator. */
const needsRebuild = ({ isBroken, spec }: ReportedReplica): boolean =>
  isBroken === true && spec?.isRebuilt !== true

/** The voters that respond. */
export const workingVoters = ({ voters }: GroupPicture): number => voters.filter(({ isUp }) => isUp).length

/** The node that a move empties, if any. */
export const sourceOf = ({ replaces }: ReplicaIntent, { nodes }: Sources): string | undefined =>
  replaces === undefined ? undefined : nodeOfReplica(replaces, nodes)
