/** The directory `replicas.host.directory`: whose it is, which ports its replicas have had, and which replicas it holds. */
import { readdir } from "node:fs/promises"
import { join } from "node:path"

import { makeFolder } from "@coterie/membership/internal/replaceFile"
import { Effect, Result, Schema } from "effect"

import { DataDamaged, Refused, tryTo, type ReplicaFailure } from "../../../hosting/replicaFailure.ts"
import type { HostKeys } from "../config.ts"
import { readJson, writeJson } from "../jsonFile.ts"
import { removedIn } from "../removedReplicas.ts"
import { keyOf, replicaFiles, ReplicaRecord } from "../replicaRecord.ts"

const OwnerFields = Schema.Struct({ cluster: Schema.String, node: Schema.String, engine: Schema.String })
export type Owner = typeof OwnerFields.Type

const HostRecord = Schema.Struct({
  schema: Schema.Literal("replica-host/v1"),
  ...OwnerFields.fields,
  /** The first port of each pair that has been used, in the order of their last use. */
  usedPorts: Schema.Array(Schema.Int)
})

const describe = ({ cluster, engine, node }: Owner) => `the ${engine} replicas of ${node} in cluster ${cluster}`

export type HostDirectory = Effect.Success<ReturnType<typeof openHostDirectory>>

/** Fails if it belongs to another agent, which would take these replicas for its own. */
export const openHostDirectory = Effect.fnUntraced(function* (keys: HostKeys, owner: Owner) {
  const { directory } = keys
  yield* tryTo(`create ${directory}`, () => makeFolder(removedIn(keys), 0o700))
  const file = join(directory, "host.json")
  const stored = yield* readJson(file, HostRecord, "restore it, or delete it")
  if (stored !== undefined && describe(stored) !== describe(owner))
    return yield* new Refused({
      message: `${directory} holds ${describe(stored)}; give this agent a directory of its own`
    })
  let record = stored ?? { schema: "replica-host/v1", ...owner, usedPorts: [] }
  if (stored === undefined) yield* writeJson(file, record)
  return {
    ...(yield* readReplicas(directory)),
    usedPorts: (): ReadonlyArray<number> => record.usedPorts,
    noteUse: (port: number) =>
      Effect.suspend(() => {
        record = { ...record, usedPorts: [...record.usedPorts.filter((one) => one !== port), port] }
        return writeJson(file, record)
      })
  }
})

/** One damaged record must not keep the other replicas from running. */
const readReplicas = Effect.fnUntraced(function* (directory: string) {
  const names = yield* tryTo(`read ${directory}`, () => readdir(directory))
  const records: Array<ReplicaRecord> = []
  const unreadable = new Map<string, ReplicaFailure>()
  for (const name of names.filter((one) => one.includes("@"))) {
    const file = join(directory, name, replicaFiles.record)
    const read = yield* Effect.result(readJson(file, ReplicaRecord))
    if (Result.isFailure(read)) unreadable.set(name, read.failure)
    else if (read.success === undefined) {
      // A crash in `prepare` leaves a directory without a record, and without data.
      const files = yield* tryTo(`read ${name}`, () => readdir(join(directory, name)))
      if (files.includes(replicaFiles.data)) unreadable.set(name, new DataDamaged({ message: `${file} is missing` }))
    } else if (keyOf(read.success) === name) records.push(read.success)
    else unreadable.set(name, new DataDamaged({ message: `${file} belongs to another directory` }))
  }
  return { records, unreadable }
})
