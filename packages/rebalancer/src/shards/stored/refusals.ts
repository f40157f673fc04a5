/** Why a database refuses a claim or a write. */
import { ShardLost } from "../model/ShardLease.ts"
import { EntityStoreFailed, type Ownership } from "./EntityRecords.ts"

export const lost = ({ kind, shard, token }: Ownership): ShardLost => new ShardLost({ name: kind, shard, token })

export const refused = (detail: string): EntityStoreFailed => new EntityStoreFailed({ detail, mayBeStored: false })

/** Two clusters would mix their keys, and fence each other out. */
export const otherCluster = (kind: string, cluster: string, remedy: string): EntityStoreFailed =>
  refused(`the stored kind ${kind} belongs to the cluster ${cluster}; ${remedy}`)

export const timedOut = (millis: number): EntityStoreFailed =>
  new EntityStoreFailed({ detail: `the database has not responded within ${millis / 1000} s`, mayBeStored: true })
