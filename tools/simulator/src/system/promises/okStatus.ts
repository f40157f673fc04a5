/**
 * What a platform's status promises when it is ok. The simulation and the trial read these facts from the machines, and
 * ask no agent.
 */

/** A machine that runs. */
export interface MachineFacts {
  readonly name: string
  readonly zone?: string | undefined
  /** The used part of its replicas' disk. */
  readonly diskUsed?: number
  /** The certificate that each of its processes presents. */
  readonly certificates?: ReadonlyArray<{
    readonly process: string
    readonly isOnDisk: boolean
    readonly daysLeft: number
  }>
}

/** The voters of a group, or of the agents. */
export interface Quorum {
  readonly wanted: number
  readonly listed: number
  /** The machine of each voter that works. */
  readonly working: ReadonlyArray<string>
}

/** A group that should exist. */
export interface GroupFacts extends Quorum {
  readonly name: string
  readonly openPorts: ReadonlyArray<{ readonly machine: string; readonly hasGroupsData: boolean }>
  /** Absent unless backups are configured. */
  readonly isRestorable?: boolean
}

/** The platform at one moment. */
export interface PlatformFacts {
  readonly machines: ReadonlyArray<MachineFacts>
  readonly agents: Quorum
  readonly groups: ReadonlyArray<GroupFacts>
}

/** A status has settled when it has been ok for this long. Every fault must be noticed by then. */
export const settleMillis = 35_000

const diskUsedMax = 0.95
const daysLeftMin = 7

/** The notes that withdraw a promise. Others, such as the one about kept replicas, excuse nothing. */
const warnings = /^replicas\.(awaitsVote|weakAgentVoters|crowdedZone|backupUnchecked|outdated)$/

/** The findings that keep a status from being ok without a warning. */
export const warningsIn = <F extends Readonly<Record<"code" | "level", string>>>(
  findings: ReadonlyArray<F>
): ReadonlyArray<F> => findings.filter(({ code, level }) => level !== "note" || warnings.test(code))

/** One sentence for each promise that does not hold. */
export const findWeaknesses = ({ agents, groups, machines }: PlatformFacts): ReadonlyArray<string> => [
  ...ofQuorum("the agents", agents, machines),
  ...groups.flatMap((group) => ofQuorum(group.name, group, machines)),
  ...groups.flatMap(ofData),
  ...machines.flatMap(ofMachine)
]

const ofQuorum = (
  name: string,
  { listed, wanted, working }: Quorum,
  machines: ReadonlyArray<MachineFacts>
): ReadonlyArray<string> => {
  if (working.length < wanted) return [`only ${working.length} of ${wanted} voters of ${name} work`]
  const zones = Map.groupBy(
    machines.filter(({ zone }) => zone !== undefined),
    ({ zone }) => `zone ${zone}`
  )
  const failures = [...Map.groupBy(machines, (machine) => machine.name), ...(zones.size < 3 ? [] : zones)]
  return failures.flatMap(([failure, lost]) => {
    const left = working.filter((home) => lost.every((machine) => machine.name !== home))
    return 2 * left.length > listed ? [] : `${name} would have no majority without ${failure}`
  })
}

const ofData = ({ isRestorable, name, openPorts }: GroupFacts): ReadonlyArray<string> => [
  ...openPorts.flatMap(({ hasGroupsData, machine }) =>
    hasGroupsData ? [] : `the port of ${name} on ${machine} is open, but leads to other data`
  ),
  ...(isRestorable === false ? [`${name} has no newest backup that can be restored`] : [])
]

const ofMachine = ({ certificates = [], diskUsed = 0, name }: MachineFacts): ReadonlyArray<string> => [
  ...(diskUsed > diskUsedMax ? [`the disk of ${name} is ${Math.round(100 * diskUsed)} % full`] : []),
  ...certificates.flatMap(({ daysLeft, isOnDisk, process }) => {
    if (!isOnDisk) return `${process} on ${name} does not use the certificate on its disk`
    return daysLeft < daysLeftMin ? `the certificate of ${process} on ${name} is about to expire` : []
  })
]

/** A running agent that can write, with a reader of the files in its state directory. */
export interface StateDirectory {
  readonly name: string
  /** With `membership.join`, it has no vote until a stored list gives it one. */
  readonly joins: boolean
  readonly read: (file: string) => string | undefined
}

interface StoredList {
  readonly folder?: string
  readonly list?: {
    readonly version: number
    readonly voters: ReadonlyArray<{ readonly id: string; readonly folder?: string }>
  }
}

/**
 * A voter works if it has the newest list, and that list knows its state directory. `founders` are the configured
 * voters.
 */
export const readAgentVoters = (agents: ReadonlyArray<StateDirectory>, founders: ReadonlyArray<string>): Quorum => {
  const stored = agents.map(({ read }) => JSON.parse(read("agents.json") ?? "{}") as StoredList)
  const [newest] = stored.flatMap(({ list }) => list ?? []).toSorted((one, other) => other.version - one.version)
  const works = ({ joins, name, read }: StateDirectory, index: number): boolean => {
    if (newest === undefined) return founders.includes(name) && !joins
    const { folder, list } = stored[index] ?? {}
    const seat = newest.voters.find(({ id }) => id === name)
    // A founder that missed the first list is listed without its directory.
    const isKnown = seat?.folder === undefined ? read("founder") !== undefined : seat.folder === folder
    return seat !== undefined && isKnown && list?.version === newest.version
  }
  return {
    wanted: founders.length,
    listed: (newest?.voters ?? founders).length,
    working: agents.filter(works).map(({ name }) => name)
  }
}
