/** Combines the nodes' reports, and the last reading where there is one, into the coordinator's picture of each group. */
import {
  type GroupFacts,
  type HostedReplica,
  type HostState,
  nodeOfReplica,
  type ReplicaIntent
} from "@coterie/rebalancer/replicas"

import type { LocalView, NodeReport } from "../messages.ts"
import type { Track } from "./Track.ts"

/** What one node has of one group. */
export interface Holding {
  readonly replicas: Array<ReportedReplica>
  readonly intents: Array<ReplicaIntent>
  readonly admitted: Array<GroupFacts["admitted"][number]>
}

type ReportedReplica = HostedReplica & Pick<NodeReport["replicas"][number], "load" | "view">

export interface NodePicture extends HostState {
  readonly zone?: string | undefined
  readonly cpu?: number | undefined
  readonly problem?: string | undefined
  /** Membership lists it, and it is not known to lack the feature. */
  readonly isListed: boolean
  /** Its agent is about to stop, so it gets no replica. */
  readonly isStopping: boolean
  /** An operator has said that it is gone for good. */
  readonly isWrittenOff: boolean
  /** By group. Empty for a dead node. */
  readonly holdings: ReadonlyMap<string, Holding>
}

export interface MemberPicture {
  readonly name: string
  /** Undefined for a member that is not ours. */
  readonly node: string | undefined
  readonly isVoter: boolean
  readonly isUp: boolean
  /** It may be replaced. */
  readonly isDead: boolean
}

export interface GroupPicture extends Holding {
  readonly group: string
  /** Undefined if the group is to be left alone. */
  readonly wanted: number | undefined
  readonly leader: string | undefined
  /** Empty if no replica responds. */
  readonly members: ReadonlyArray<MemberPicture>
  readonly voters: ReadonlyArray<MemberPicture>
  /** The intents that were not given up. */
  readonly moves: ReadonlyArray<ReplicaIntent>
  readonly strays: ReadonlyArray<HostedReplica>
  /** The reports alone show the wanted voters, all of them well, and nothing else. They also agree with the last reading. */
  readonly isSettled: boolean
  readonly track: Track | undefined
}

/** What the pictures are made from. */
export interface Sources {
  readonly nodes: ReadonlyMap<string, NodePicture>
  readonly wanted: ReadonlyMap<string, number>
  readonly tracks: ReadonlyMap<string, Track>
  readonly replaceMillis: number
}

/** Even with `--dead`, a voter must be unreachable for this long: it may only be restarting. */
const writtenOffMillis = 5000

const noHolding = (): Holding => ({ replicas: [], intents: [], admitted: [] })

/** A node's report, by group. */
export const holdingsOf = (node: string, report: NodeReport): ReadonlyMap<string, Holding> => {
  const holdings = new Map<string, Holding>()
  const of = (group: string) => holdings.get(group) ?? holdings.set(group, noHolding()).get(group)
  const retired = new Set(report.retired.map(({ group, name }) => `${group} ${name}`))
  for (const replica of report.replicas) {
    const isRetired = retired.has(`${replica.group} ${replica.name}`)
    of(replica.group)?.replicas.push({ ...replica, node, isRetired, follows: replica.view?.leader })
  }
  for (const intent of report.intents) of(intent.group)?.intents.push({ ...intent, node })
  for (const learner of report.admitted) holdings.get(learner.group)?.admitted.push(learner)
  return holdings
}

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

export const responds = (node: HostState | undefined): boolean =>
  node?.state === "up" || node?.state === "failing"

const combine = (group: string, holdings: ReadonlyArray<Holding>, sources: Sources): GroupPicture => {
  const { nodes } = sources
  const replicas = holdings.flatMap((holding) => holding.replicas)
  const intents = holdings.flatMap((holding) => holding.intents)
  const [wanted, track] = [sources.wanted.get(group), sources.tracks.get(group)]
  const heard = replicas.filter(({ node }) => responds(nodes.get(node)))
  const view = bestView(heard)
  const reported = view === undefined ? [] : membersIn(view, heard, nodes)
  const members = (track?.reading?.members ?? reported).map(({ answers, isVoter, name }) => {
    const node = nodeOfReplica(name, nodes)
    const isDead = isVoter && node !== undefined && isReplaceable({ group, name, node }, track, sources)
    return { name, node, isVoter, isUp: answers, isDead }
  })
  const voters = members.filter(({ isVoter }) => isVoter)
  const strays = replicas.filter(({ name }) => ![...members, ...intents].some((one) => one.name === name))
  const admitted = holdings.flatMap((holding) => holding.admitted)
  const isSteady = ({ answers, isVoter, name }: (typeof reported)[number]) => {
    if (isVoter) return answers && voters.some((voter) => voter.name === name)
    // A learner that we admitted has no name until it starts. Only a reading shows its address.
    const node = nodeOfReplica(name, nodes)
    return node === undefined ? admitted.length === 0 : node === name
  }
  const hasWanted = view?.voters.length === wanted && voters.length === wanted
  return {
    group,
    wanted,
    leader: track?.reading?.leader ?? view?.leader,
    members,
    voters,
    replicas,
    intents,
    admitted,
    moves: intents.filter(({ name }) => track?.givenUp.includes(name) !== true),
    strays,
    isSettled: hasWanted && intents.length + strays.length === 0 && reported.every(isSteady),
    track
  }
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
      nodeOfReplica(name, nodes) === undefined ||
      heard.some((replica) => replica.name === name && replica.follows !== undefined)
  }))

/** A replica that was cut off or removed has an old list of members, so a leader's view counts most. */
const bestView = (replicas: ReadonlyArray<ReportedReplica>): LocalView | undefined => {
  const rank = ({ follows }: ReportedReplica) => (follows === undefined ? 0 : 1)
  return replicas
    .filter(({ view }) => view !== undefined)
    .toSorted(
      (one, other) =>
        rank(other) - rank(one) ||
        (other.view?.term ?? 0) - (one.view?.term ?? 0) ||
        Number(other.follows === other.name) - Number(one.follows === one.name)
    )[0]?.view
}

/** Both must hold: the readings have found the voter unreachable for long enough, and its node will not bring it back. */
const isReplaceable = (
  { group, name, node }: Pick<HostedReplica, "group" | "name" | "node">,
  track: Track | undefined,
  { nodes, replaceMillis }: Sources
): boolean => {
  const since = track?.silentSince.get(name)
  if (track === undefined || since === undefined) return false
  const silentMillis = track.readAt - since
  const host = nodes.get(node)
  if (host === undefined) return silentMillis >= replaceMillis
  const isListed = host.holdings.get(group)?.replicas.some((replica) => replica.name === name) === true
  const isGone = host.state === "dead" || host.isDrained || (host.state === "up" && !isListed)
  const limit = host.isWrittenOff ? Math.min(writtenOffMillis, replaceMillis) : replaceMillis
  return isGone && !host.hasTurn && silentMillis >= limit
}

/** The voters that respond. */
export const workingVoters = ({ voters }: GroupPicture): number => voters.filter(({ isUp }) => isUp).length

/** The node that a move empties, if any. */
export const sourceOf = ({ replaces }: ReplicaIntent, { nodes }: Sources): string | undefined =>
  replaces === undefined ? undefined : nodeOfReplica(replaces, nodes)
