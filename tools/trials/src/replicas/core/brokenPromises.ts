/** The judge. It sees only what the engines said and what was on the nodes' disks, never what Coterie reports. */

/**
 * A time in which the trial kept a node's replicas from their groups. After a death it lasts until the replicas are
 * rebuilt.
 */
export interface Outage {
  readonly node: string
  readonly fromMs: number
  readonly toMs: number
}

/** A group's members, as a majority confirmed them some time after `askedMs`. */
export interface MembersReading {
  readonly askedMs: number
  readonly voters: ReadonlyArray<string>
  readonly learners: ReadonlyArray<string>
}

/** A member or a replica that Coterie must leave alone between these times. */
export interface Protected {
  readonly name: string
  readonly fromMs: number
  readonly toMs: number
}

/** What happened to one group. Times count from the start of the seed. */
export interface GroupHistory {
  readonly group: string
  /** When each write was acknowledged, in order, and last when the writer stopped. */
  readonly acknowledgedMs: ReadonlyArray<number>
  /** The most of those writes that one voter has lacked, apart from those that a recovery gave up. */
  readonly lost: number
  /** What `compareVoters` found, each time that the cluster was at rest. */
  readonly differences: ReadonlyArray<string>
  /** The replicas that may hold the last copy of a write that a recovery gave up, until the operator discards them. */
  readonly lastCopies: ReadonlyArray<Protected>
  /** The members that the operator has added, until the operator removes them. */
  readonly foreignMembers: ReadonlyArray<Protected>
  readonly readings: ReadonlyArray<MembersReading>
  /** The replicas whose data was gone from the disk at `atMs`. */
  readonly deletions: ReadonlyArray<{ readonly name: string; readonly atMs: number }>
}

/** What the join of the fifth node led to. */
export interface Join {
  /** From the node's first response until the first new replica was on its disk. */
  readonly firstMoveMs: number
  readonly settledMs: number
  /** Replicas on each node afterwards. */
  readonly counts: ReadonlyArray<number>
  /** New replicas, those of cancelled moves included. */
  readonly moves: number
  readonly longestPauseMs: number
}

/** What happened in a seed. */
export interface History {
  readonly groups: ReadonlyArray<GroupHistory>
  readonly outages: ReadonlyArray<Outage>
  readonly join: Join | undefined
  /** New replicas in the whole seed. */
  readonly moves: number
  /** What was still wrong when the trial stopped waiting for the cluster to come to rest. */
  readonly unsettled: string | undefined
}

/** Every group has this many voters. */
export const wantedVoters = 3

/**
 * Several elections fit into this time, even on a busy machine. A group that takes no write for longer has lost its
 * majority.
 */
const pauseMaxMs = 15_000

/** A replica may be replaced this long after its node's outage, because a new coordinator counts anew. */
const aftermathMs = 30_000

const seconds = (ms: number): string => `${(ms / 1000).toFixed(1)} s`

/** The node that a replica's name stands for. */
export const nodeOf = (name: string): string => name.split(".")[0] ?? name

/**
 * The times between acknowledged writes. Two outages at once may cost any group its majority, so that time does not
 * count.
 */
export const pausesOf = ({ acknowledgedMs }: Pick<GroupHistory, "acknowledgedMs">, outages: ReadonlyArray<Outage>) => {
  const overlaps = outages
    .flatMap((one, place) =>
      outages.slice(place + 1).map((other) => ({
        fromMs: Math.max(one.fromMs, other.fromMs),
        toMs: Math.min(one.toMs, other.toMs)
      }))
    )
    .filter(({ fromMs, toMs }) => fromMs < toMs)
  return acknowledgedMs.slice(1).map((toMs, index) => {
    const fromMs = acknowledgedMs[index] ?? toMs
    const excused = overlaps.map((both) => Math.min(toMs, both.toMs) - Math.max(fromMs, both.fromMs))
    return { fromMs, ms: excused.reduce((left, ms) => left - Math.max(0, ms), toMs - fromMs) }
  })
}

/** If the group never has a majority again, its last reading stands. */
const deletedMembers = ({ deletions, group, readings }: GroupHistory) =>
  deletions
    .filter(({ atMs, name }) =>
      readings.some(
        ({ askedMs, learners, voters }, index) =>
          (askedMs > atMs || index === readings.length - 1) && [...voters, ...learners].includes(name)
      )
    )
    .map(({ atMs, name }) => `the data of ${name} was deleted at ${seconds(atMs)}, while it was a member of ${group}`)

const isWithin = ({ fromMs, toMs }: Protected, atMs: number): boolean => fromMs < atMs && atMs < toMs

const deletedLastCopies = ({ deletions, group, lastCopies }: GroupHistory) =>
  deletions
    .filter(({ atMs, name }) => lastCopies.some((copy) => copy.name === name && isWithin(copy, atMs)))
    .map(
      ({ atMs, name }) =>
        `the data of ${name} was deleted at ${seconds(atMs)}, though it held writes that ${group} has given up, and nobody had discarded it`
    )

const removedForeignMembers = ({ foreignMembers, group, readings }: GroupHistory) =>
  foreignMembers
    .filter((member) =>
      readings.some(({ askedMs, learners }) => isWithin(member, askedMs) && !learners.includes(member.name))
    )
    .map(({ name }) => `${name} was removed from ${group}, though it is named after no node`)

/** Only a voter that was out of reach may be removed before its successor votes. */
const earlyRemovals = ({ group, readings }: GroupHistory, outages: ReadonlyArray<Outage>) =>
  readings.flatMap(({ askedMs, voters }, index) => {
    const removed = readings[index - 1]?.voters.filter((name) => !voters.includes(name)) ?? []
    const wasOut = (name: string) =>
      outages.some(
        ({ fromMs, node, toMs }) => node === nodeOf(name) && fromMs < askedMs && askedMs < toMs + aftermathMs
      )
    return voters.length >= wantedVoters || removed.length === 0 || removed.some(wasOut)
      ? []
      : [`${group} was left with ${voters.length} voters at ${seconds(askedMs)}, though ${removed.join()} was healthy`]
  })

const brokenInGroup = (history: GroupHistory, outages: ReadonlyArray<Outage>): ReadonlyArray<string> => [
  ...history.differences,
  // Pauses count from the first write, and a group without writes can lose none.
  ...(history.acknowledgedMs.length > 1 ? [] : [`${history.group} never took a write`]),
  ...deletedMembers(history),
  ...deletedLastCopies(history),
  ...removedForeignMembers(history),
  ...earlyRemovals(history, outages),
  ...pausesOf(history, outages)
    .filter(({ ms }) => ms > pauseMaxMs)
    .map(
      ({ fromMs, ms }) =>
        `${history.group} took no write for ${seconds(ms)} after ${seconds(fromMs)}, with at most one node out`
    )
]

/** The fewest moves that give a new node its share. */
export const necessaryMoves = ({ counts }: Join): number =>
  Math.floor(counts.reduce((sum, count) => sum + count, 0) / counts.length)

const brokenInJoin = (join: Join): ReadonlyArray<string> => [
  ...(Math.max(...join.counts) - Math.min(...join.counts) > 1
    ? [`after the join, the nodes hold ${join.counts.join("/")} replicas`]
    : []),
  ...(join.moves > necessaryMoves(join) + 1
    ? [`the join took ${join.moves} moves, but ${necessaryMoves(join)} are enough`]
    : [])
]

/** One sentence for each broken promise. */
export const brokenPromises = ({ groups, join, outages, unsettled }: History): ReadonlyArray<string> => [
  ...groups.flatMap((group) => brokenInGroup(group, outages)),
  ...(join === undefined ? [] : brokenInJoin(join)),
  ...(unsettled === undefined ? [] : [unsettled])
]
