/** What the groups of a reading are called. */
import type { ReplicaGroup } from "../../../EngineReading.ts"

/** A group in a sentence, such as "stream A". Operators of etcd and rqlite know the only group as "the cluster". */
export const groupName = ({ kind, name }: ReplicaGroup): string =>
  kind === "group" && name === "default" ? "the cluster" : `${kind} ${name}`

/** The group's name at `ConsensusGroups`, such as "default" or "stream/ORDERS". */
export const driverIdOf = ({ kind, name }: ReplicaGroup): string => (kind === "group" ? name : `${kind}/${name}`)
