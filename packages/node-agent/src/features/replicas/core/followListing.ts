/** Updates the list of groups from the nodes' reports. It marks a group as ready, ends a deletion, and adds a group that the list has lost. */
import type { Deletion, ListedGroup, Listing } from "../list/Listing.ts"
import { deletedIdsOf, isDeleted, union, withId } from "./listing.ts"
import type { GroupPicture } from "./picture.ts"
import { type Holding, nodeOfMember, type NodePicture, type Sources } from "./Sources.ts"

/** Hides the replicas that must go, so that a successor under the same name never meets them. */
export const withoutDeleted = (
  node: NodePicture,
  deleting: ReadonlyArray<readonly [group: string, deletions: ReadonlyArray<Deletion>]>
): NodePicture => {
  const affected = deleting.flatMap(([group, deletions]) => {
    const [holding, ids] = [node.holdings.get(group), deletedIdsOf(deletions)]
    const names = (holding?.replicas ?? []).filter((one) => isDeleted(one, ids)).map(({ name }) => name)
    return holding === undefined || names.length === 0 ? [] : [[group, withoutNames(names, holding)] as const]
  })
  if (affected.length === 0) return node
  const holdings = new Map([...node.holdings, ...affected])
  return { ...node, holdings, deleting: new Set(affected.map(([group]) => group)) }
}

const withoutNames = (names: ReadonlyArray<string>, holding: Holding): Holding => {
  const others = <A extends { readonly name: string }>(all: ReadonlyArray<A>) =>
    all.filter(({ name }) => !names.includes(name))
  const replicas = others(holding.replicas)
  const admitted = replicas.length === 0 ? [] : holding.admitted
  return { replicas, admitted, intents: others(holding.intents), records: others(holding.records) }
}

/** The nodes that have, or may still have, a replica of the group. */
export const holdersOf = ({ latestIdentity, replicas }: GroupPicture, { nodes }: Sources) => {
  const { members = [], removed = [] } = latestIdentity ?? {}
  const names = [...members, ...removed.map(({ name }) => name)]
  return union(
    replicas.map(({ node }) => node),
    names.flatMap((name) => nodeOfMember(name, nodes) ?? [])
  )
}

/** The nodes that have neither obeyed the deletion nor left for good. */
export const awaitedBy = (deletion: Deletion, group: string, sources: Sources) => {
  const { nodes } = sources
  const mayHold = (id: string) => nodes.get(id)?.state !== "up" && !isGivenUp(id, sources)
  const holders = [...nodes.values()].filter(({ deleting }) => deleting?.has(group) === true)
  return union(
    deletion.nodes.filter(mayHold),
    holders.map(({ id }) => id)
  )
}

/** The nodes on which a deleted group of this name could still serve; empty if the name is free. */
export const nameHeldBy = (group: string, { deletions = [] }: Listing, sources: Sources) =>
  deletions.flatMap((deletion) => {
    const left = awaitedBy(deletion, group, sources).filter((node) => deletion.voters.includes(node))
    return 2 * left.length < deletion.voters.length ? [] : left
  })

/** Whether a first replica is being built now, by this coordinator's order or an earlier one's. */
export const isBeingFounded = (group: string, { foundings, nodes }: Sources): boolean =>
  foundings?.get(group)?.isRunning === true ||
  [...nodes.values()].some(({ founding }) => founding?.includes(group) === true)

/** Returns the same listing if nothing has changed. */
export const followListing = (listing: Listing, picture: GroupPicture, sources: Sources): Listing => {
  const { group: name } = picture
  if (listing.group === undefined && listing.deletions === undefined && picture.wanted !== undefined)
    return listing
  if (isBeingFounded(name, sources)) return listing
  const group =
    listing.group === undefined
      ? reportedGroup(picture, sources)
      : followGroup(listing.group, picture, sources)
  const before = listing.deletions ?? []
  const after = before.flatMap((deletion) => {
    const nodes = awaitedBy(deletion, name, sources)
    if (nodes.length === 0) return []
    return nodes.join() === deletion.nodes.join() ? deletion : { ...deletion, nodes }
  })
  const isSame = group === listing.group && before.every((deletion, index) => deletion === after[index])
  return isSame ? listing : { group, deletions: after.length === 0 ? undefined : after }
}

const soundVoters = ({ doubts, identity, replicas }: GroupPicture) =>
  replicas.filter(({ name }) => identity?.voters.includes(name) === true && !doubts.has(name))

/** The id that a new replica gets. The list can lag behind a recovery, and a replica with the former id would count as left behind. */
export const idOfVoters = (picture: GroupPicture, { id }: ListedGroup): string => {
  const ids = soundVoters(picture).flatMap(({ spec }) => spec?.id ?? [])
  return ids.includes(id) ? id : (ids[0] ?? id)
}

/** A node that was given up for good may have missed a deletion, which has ended without it. */
export const isGivenUp = (node: string, { nodes, retired }: Sources): boolean =>
  nodes.get(node)?.isWrittenOff === true || retired?.includes(node) === true

/** The replicas that show that their group has been ready, each with its number of replicas. */
const readyReplicas = (picture: GroupPicture) => {
  if (picture.identity !== undefined)
    return soundVoters(picture).map((replica) => ({ replica, wanted: replica.record?.wanted }))
  // All records may be lost. A leader and three voters show it too.
  return picture.replicas.flatMap((replica) => {
    const voters = replica.view?.voters.length ?? 0
    const isReady = voters >= 3 && replica.follows !== undefined && !picture.doubts.has(replica.name)
    return isReady ? [{ replica, wanted: replica.record?.wanted ?? voters }] : []
  })
}

/** The group that the nodes show. Only one that has been ready counts, never a leftover. */
const reportedGroup = (picture: GroupPicture, sources: Sources): ListedGroup | undefined => {
  if (picture.entry === undefined && picture.wanted !== undefined) return undefined
  for (const { replica, wanted } of readyReplicas(picture)) {
    const { node, record, spec } = replica
    if (
      spec !== undefined &&
      wanted !== undefined &&
      record?.isDoubtful !== true &&
      !isGivenUp(node, sources)
    )
      return { id: spec.id, replicas: wanted, profile: spec.profile }
  }
  return undefined
}

const followGroup = (group: ListedGroup, picture: GroupPicture, sources: Sources): ListedGroup => {
  const voters = soundVoters(picture)
  const own = voters.filter(({ spec }) => spec?.id === group.id)
  if (group.founding !== undefined) {
    const isReady = 2 * own.length > group.replicas || own.some(({ record }) => record?.wanted !== undefined)
    if (isReady) return { ...group, founding: undefined }
    // The list may have missed that a later founding has succeeded. To begin again would give that group up.
    const ready = own.length === 0 ? reportedGroup(picture, sources) : undefined
    return ready === undefined
      ? group
      : { ...ready, earlier: withId(group, ready.id, [group.founding.node]).earlier }
  }
  if (
    group.isRecovering === true &&
    picture.identity?.id === group.id &&
    own.some(({ follows }) => follows !== undefined)
  )
    return { ...group, isRecovering: undefined, voided: group.earlier?.ids }
  // A recovery has failed, or the list has missed one.
  const spec = own.length === 0 && picture.leader !== undefined ? voters[0]?.spec : undefined
  return spec === undefined
    ? group
    : {
        ...withId(group, spec.id, holdersOf(picture, sources)),
        profile: spec.profile,
        isRecovering: undefined
      }
}
