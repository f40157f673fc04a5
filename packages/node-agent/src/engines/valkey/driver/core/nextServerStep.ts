/**
 * How servers leave a Valkey or Redis Cluster: the next step, from the intent and one fresh reading.
 *
 * A server is reset before the others forget it, or it would return through gossip. A server that owns slots is never
 * forgotten, because that takes the cluster down.
 */

/** A server, as all servers that answer describe it together. */
export interface ClusterServer {
  readonly id: string
  /** host:port; `node` and the first 8 digits of its id when the cluster has dropped its address. */
  readonly address: string
  /** Whom it replicates; undefined for a primary. */
  readonly primaryId: string | undefined
  /** Ids of the other servers of its shard. */
  readonly shardPeers: ReadonlyArray<string>
  /** The most that any server takes it to own. */
  readonly slots: number
  readonly answers: boolean
  /** The cluster has marked it as failed or dropped its address, or it is still loading. */
  readonly isFailed: boolean
  /** A replica whose link to its primary is up. */
  readonly isInSync: boolean
  /**
   * Why this replica may not take over from its primary, as a sentence. The caller fills it in from the cluster's
   * diagnosis.
   */
  readonly unfit?: { readonly reason: string; readonly isTemporary: boolean } | undefined
  /** Ids of the other servers that it lists; none when it is unreachable or was reset. */
  readonly knows: ReadonlyArray<string>
  /** Its `min-replicas-to-write`, if it demands any; `unread` if it does not tell how many. */
  readonly replicasMin?: number | "unread" | undefined
}

/** All that must be stored to take servers out. */
export interface ServerRemoval {
  /** Ids, noted before any slot moves: an emptied shard dissolves into replicas of another. */
  readonly servers: ReadonlyArray<string>
  /** They are a whole shard, whose slots a drain moves away. Otherwise the shard stays, and fails over if it must. */
  readonly isWholeShard: boolean
  /** The operator says that unreachable ones among them are gone for good. */
  readonly isDead?: boolean | undefined
  /** Fewer than three primaries may be left. */
  readonly allowsFewer?: boolean | undefined
  /** The removal goes on although a server's `replicasMin` is `unread`. */
  readonly acceptsUnchecked?: boolean | undefined
}

/** One command, for each of these addresses. */
export interface ServerCommand {
  readonly at: ReadonlyArray<string>
  readonly command: "CLUSTER FAILOVER" | "CLUSTER FORGET" | "CLUSTER RESET"
  readonly words: ReadonlyArray<string>
  /** Sent once all those addresses have accepted this one. */
  readonly next?: ServerCommand
}

interface Blocker {
  readonly problem: string
  readonly remedy: string
}

export type ServerStep =
  | { readonly _tag: "Change"; readonly change: ServerCommand; readonly summary: string }
  | { readonly _tag: "Wait"; readonly waitsFor: string }
  | { readonly _tag: "Blocked"; readonly blockers: ReadonlyArray<Blocker> }
  | { readonly _tag: "Done" }

type Servers = ReadonlyArray<ClusterServer>

/** Replicas leave first, as a server cannot forget its own primary. */
const split = ({ servers: ids }: ServerRemoval, all: Servers) => {
  const staying = all.filter(({ id }) => !ids.includes(id))
  const leaving = all
    .filter(({ id }) => ids.includes(id) && staying.some(({ knows }) => knows.includes(id)))
    .toSorted((one, other) => Number(isPrimary(one)) - Number(isPrimary(other)))
  /** A fit replica, or else one that will be fit soon, or else any that is in sync. */
  const successorOf = ({ id }: ClusterServer) => {
    const inSync = staying.filter(({ answers, isInSync, primaryId }) => answers && isInSync && primaryId === id)
    return (
      inSync.find(({ unfit }) => unfit === undefined) ??
      inSync.find(({ unfit }) => unfit?.isTemporary === true) ??
      inSync[0]
    )
  }
  return { staying, leaving, successorOf }
}

/** The step that the reading allows. */
export const nextServerStep = (removal: ServerRemoval, all: Servers): ServerStep => {
  const blockers = serverBlockers(removal, all)
  if (blockers.length > 0) return { _tag: "Blocked", blockers }
  const { leaving, staying, successorOf } = split(removal, all)
  const owner = leaving.find(({ slots }) => slots > 0)
  if (owner !== undefined) {
    const successor = successorOf(owner)
    if (removal.isWholeShard) return wait(`the slots of ${owner.address} to move`)
    if (successor?.unfit !== undefined)
      return wait(`a replica to take over from ${owner.address}: ${successor.unfit.reason}`)
    return successor === undefined || !owner.answers || !isPrimary(owner)
      ? wait(`a replica to take over from ${owner.address}`)
      : change([successor], "CLUSTER FAILOVER", [], `fail ${owner.address} over to ${successor.address}`)
  }
  const [next] = leaving
  if (next === undefined) return { _tag: "Done" }
  if (!next.answers && !next.isFailed) return wait(`the cluster to mark ${next.address} as failed`)
  if (staying.some(({ answers, primaryId }) => answers && primaryId === next.id))
    return wait(`the replicas of ${next.address} to follow another primary`)
  if (next.knows.length > 0) return change([next], "CLUSTER RESET", ["SOFT"], `reset ${next.address}`)
  const knowing = all.filter(({ knows }) => knows.includes(next.id))
  return { _tag: "Change", change: forget(next, knowing), summary: `have the cluster forget ${next.address}` }
}

/**
 * Valkey 9 sends a MEET to a server that was reset, which then knows the cluster again and rejoins it. That can happen
 * until the last server has forgotten it, and no later reading finds it. So it is reset once more.
 */
const forget = ({ address, answers, id }: ClusterServer, knowing: Servers): ServerCommand => ({
  at: addressesOf(knowing),
  command: "CLUSTER FORGET",
  words: [id],
  ...(answers && { next: { at: [address], command: "CLUSTER RESET", words: ["SOFT"] } })
})

/** What the removal would do, and whether it may. */
export const checkServerRemoval = (removal: ServerRemoval, all: Servers) => {
  const { leaving, staying } = split(removal, all)
  const owner = leaving.find(({ slots }) => slots > 0)
  const left = staying.filter(({ id }) => leaving.some(({ shardPeers }) => shardPeers.includes(id)))
  const [alone] = removal.isWholeShard || left.length !== 1 ? [] : left
  return {
    blockers: serverBlockers(removal, all),
    warnings: alone === undefined ? [] : [`${alone.address} will have no replica`],
    steps: [
      ...(owner === undefined || removal.isWholeShard ? [] : [`fail ${owner.address} over to a replica`]),
      ...leaving.flatMap(({ address, knows }) =>
        [`reset ${address}`, `have the cluster forget ${address}`].slice(knows.length > 0 ? 0 : 1)
      )
    ]
  }
}

/** The commands that the removal will still send, and to which servers. */
export const laterCommands = (removal: ServerRemoval, all: Servers): ReadonlyArray<ServerCommand> => {
  const { leaving, staying } = split(removal, all)
  const owner = removal.isWholeShard ? undefined : leaving.find(({ slots }) => slots > 0)
  const successors = owner?.answers === true ? staying.filter(({ primaryId }) => primaryId === owner.id) : []
  const knowing = all.filter(({ knows }) => leaving.some(({ id }) => knows.includes(id)))
  return [
    { at: addressesOf(successors), command: "CLUSTER FAILOVER", words: [] },
    { at: addressesOf(leaving.filter(({ answers }) => answers)), command: "CLUSTER RESET", words: ["SOFT"] },
    { at: addressesOf(knowing), command: "CLUSTER FORGET", words: removal.servers.slice(0, 1) }
  ]
}

const serverBlockers = (removal: ServerRemoval, all: Servers): ReadonlyArray<Blocker> => {
  const { leaving, staying, successorOf } = split(removal, all)
  const owner = leaving.find(({ slots }) => slots > 0)
  const primaries = staying.filter(({ slots }) => slots > 0).length
  // Forgetting a dead server takes nothing from the others.
  const down = leaving.some(({ answers }) => answers) ? staying.filter(({ answers }) => !answers) : []
  const hasNoHeir = (server: ClusterServer) =>
    server.answers
      ? !removal.isWholeShard && isPrimary(server) && successorOf(server) === undefined
      : !staying.some(({ answers, id }) => answers && server.shardPeers.includes(id))
  return [
    ...(owner?.answers === true && !removal.isWholeShard ? unfitBlockers(successorOf(owner)) : []),
    ...leaving
      .filter(({ answers }) => !answers && removal.isDead !== true)
      .map(({ address }) => blocker(`${address} does not answer`, "start it, or add --dead if it is gone for good")),
    ...down.map(({ address }) => blocker(`${address} does not answer`, "start it, or first take it out with --dead")),
    ...(owner !== undefined && hasNoHeir(owner) && !isFailingOver(owner, staying)
      ? [blocker(`no replica can take the slots of ${owner.address} over`, noHeirRemedy(owner))]
      : []),
    ...(owner !== undefined && removal.isWholeShard && primaries < 3 && removal.allowsFewer !== true
      ? [
          blocker(
            `only ${primaries} primaries would be left, too few to fail over by themselves`,
            "add a shard first, or add --allow-fewer"
          )
        ]
      : []),
    ...(removal.isWholeShard ? [] : leaving.flatMap((server) => tooFewReplicas(removal, server, staying)))
  ]
}

/**
 * Any server that stays in the shard may be its primary, now or after a failover. A server that is dead or was reset
 * counts for nothing already.
 */
const tooFewReplicas = (
  { acceptsUnchecked }: ServerRemoval,
  { address, knows, shardPeers, slots }: ClusterServer,
  staying: Servers
): ReadonlyArray<Blocker> => {
  const left = staying.filter(({ answers, id }) => answers && shardPeers.includes(id))
  if (knows.length === 0 || (slots === 0 && left.every((server) => server.slots === 0))) return []
  const strict = left.find(({ replicasMin = 0 }) => (replicasMin === "unread" ? 1 : replicasMin) >= left.length)
  if (strict !== undefined)
    return [
      blocker(
        `without ${address}, ${strict.address} would have fewer replicas than min-replicas-to-write, and refuse writes`,
        "add a replica first, or lower that setting"
      )
    ]
  const unread = left.find(({ replicasMin }) => replicasMin === "unread")
  return unread === undefined || acceptsUnchecked === true
    ? []
    : [
        blocker(
          `could not check min-replicas-to-write of ${unread.address}`,
          "that needs CONFIG GET; --accept-unchecked skips this check"
        )
      ]
}

/** The successor is a primary already, and not all servers have heard of it. */
const isFailingOver = ({ shardPeers }: ClusterServer, staying: Servers): boolean =>
  staying.some(({ id, slots }) => slots > 0 && shardPeers.includes(id))

const unfitBlockers = (successor: ClusterServer | undefined): ReadonlyArray<Blocker> =>
  successor?.unfit?.isTemporary === false
    ? [blocker(successor.unfit.reason, "fix that first, or add --shard to move the slots to other primaries")]
    : []

const noHeirRemedy = ({ answers }: ClusterServer): string =>
  answers
    ? "wait until one is in sync, or add --shard to move the slots to other primaries"
    : "start it: it has their only copy"

const addressesOf = (servers: Servers) => servers.map(({ address }) => address)
const isPrimary = ({ primaryId }: ClusterServer): boolean => primaryId === undefined
const blocker = (problem: string, remedy: string): Blocker => ({ problem, remedy })
const wait = (waitsFor: string): ServerStep => ({ _tag: "Wait", waitsFor })
const change = (
  at: Servers,
  command: ServerCommand["command"],
  words: ReadonlyArray<string>,
  summary: string
): ServerStep => ({
  _tag: "Change",
  change: { at: addressesOf(at), command, words },
  summary
})
