/** A replica's process and its directory. */
import type { GroupStatus } from "@coterie/election"

import type { Host } from "../../world/Host.ts"
import type { Cluster } from "./Cluster.ts"

/** What a replica's directory holds. */
export interface ReplicaData {
  /** The cluster whose log it has, and the last entry that it has applied. */
  cluster: Cluster | undefined
  position: number
  /** How long it must still copy data. */
  copyMillis: number
  /** `damaged`: it lacks writes that it counts as applied. `foreign`: it has writes of another history. */
  flaw: "damaged" | "foreign" | undefined
  /** What it last heard from a leader. */
  heard: Pick<GroupStatus, "leader" | "nonVoters" | "term" | "voters">
  /** It follows a leader, but lists only itself, as an emptied rqlite does after it has refilled. */
  listsOnlyItself: boolean
}

/** Its host starts it again after a power cut, with its last command. */
export interface Replica extends ReplicaData {
  readonly group: string
  readonly name: string
  readonly host: Host
  url: string
  peerAddress: string
  command: ReadonlyArray<string>
  /** False once its directory is gone. */
  exists: boolean
  isRunning: boolean
  /** It exits at each start. Only some hosts notice that. */
  breakage: "reported" | "unnoticed" | undefined
  /** Its process responds from this time on. */
  opensAtMillis: number
  heardAtMillis: number
  /** The role in which it is trying to join, and whether an agent has asked for that. */
  joining: { readonly role: "learner" | "voter"; readonly isOrdered: boolean } | undefined
}

/** An empty directory. */
export const noData = (copyMillis: number): ReplicaData => ({
  cluster: undefined,
  position: 0,
  copyMillis,
  flaw: undefined,
  heard: { leader: undefined, term: 0, voters: [], nonVoters: [] },
  listsOnlyItself: false
})

/** Whether its process responds at this time. */
export const isUp = ({ host, isRunning, opensAtMillis }: Replica, nowMillis: number): boolean =>
  isRunning && host.isOn && nowMillis >= opensAtMillis

/** Deletes its directory, and ends its process. */
export const erase = (replica: Replica): void =>
  void Object.assign(replica, { exists: false, isRunning: false, joining: undefined })
