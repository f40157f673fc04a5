/** Gives each replica one health. Ports, addresses, backups, handovers, repairs and findings all go by it. */
import type { Mark } from "../Mark.ts"
import type { ReplicaHealth } from "../responses.ts"
import { markOf, type Marks } from "./marks.ts"
import type { Named } from "./Named.ts"

/** What a node has observed of a replica. */
export interface Observation {
  readonly isRunning: boolean
  readonly problem?: string | undefined
  /** `process`: neither its agent nor its group reaches it. */
  readonly hang?: "disk" | "process" | undefined
  readonly isIsolated?: boolean | undefined
  /** Absent if it has not responded to its agent. */
  readonly view?: { readonly leader?: string | undefined } | undefined
  readonly exits?: { readonly count: number; readonly last?: string | undefined } | undefined
}

/** So many exits within an hour make a replica unstable. */
const exitsMax = 3

const hangs = { disk: "its disk hangs", process: "it does not respond" }

/** Why a replica that knows its leader is isolated. */
const stall = "its reads hang; if its disk and network work, run coterie restart NODE"

/** The first rule that applies counts. */
export const replicaHealth = (
  { exits, hang, isIsolated, isRunning, problem = "it is not running", view }: Observation,
  damage: Pick<Mark, "reason"> | undefined
): ReplicaHealth => {
  if (damage !== undefined) return { state: "damaged", reason: damage.reason }
  if (!isRunning) return { state: "down", reason: problem }
  if (hang !== undefined) return { state: "hung", reason: hangs[hang] }
  if (isIsolated === true) return { state: "isolated", reason: view?.leader === undefined ? "it has no leader" : stall }
  if (view === undefined || isIsolated === undefined) return { state: "unknown" }
  if (exits === undefined || exits.count < exitsMax) return { state: "healthy" }
  const last = exits.last === undefined ? "" : `, last with ${exits.last}`
  return { state: "unstable", reason: `it has exited at least ${exitsMax} times within an hour${last}` }
}

export const healthOf = (replica: Named & Observation, marks: Marks | undefined): ReplicaHealth =>
  replicaHealth(replica, markOf(marks, replica))

/** An election ends sooner. */
export const isolationMillis = (electionTimeoutMillis = 0): number => Math.max(10_000, 3 * electionTimeoutMillis)

/** A follower that is catching up fails its reads for a while too. */
export const stallMillis = 30_000

/** Whether the replica may be backed up, or take over as leader. An unknown one must pass the step's own checks. */
export const isUsable = ({ state }: ReplicaHealth): boolean =>
  state === "healthy" || state === "unstable" || state === "unknown"

/** What else decides whether clients may use a replica. */
export interface ClientRules {
  /** Closing the ports of a damaged majority would only add an outage. */
  readonly isMajorityDamaged: boolean
}

/** An isolated replica counts, because its address stays listed. Its port closes all the same. */
export const takesClients = (health: ReplicaHealth, { isMajorityDamaged }: ClientRules): boolean => {
  if (health.state === "damaged") return isMajorityDamaged
  return health.state === "isolated" || isUsable(health)
}

export const isMajorityDamaged = (group: string, voters: ReadonlyArray<string> = [], marks?: Marks): boolean =>
  2 * voters.filter((name) => markOf(marks, { group, name }) !== undefined).length > voters.length

/** Such as "n1.3fa2c01b is hung: its disk hangs". */
export const describeHealth = (name: string, { reason, state }: ReplicaHealth): string =>
  `${name} is ${state}${reason === undefined ? "" : `: ${reason}`}`

/** Whether it says more than that the replica is up or down. */
export const isNotable = ({ state }: ReplicaHealth): boolean => !["down", "healthy", "unknown"].includes(state)
