/** Keeps the flags of this node's new replicas in the store, and watches whether they run with them. */
import { monotonicMillis } from "@coterie/membership"
import { Effect } from "effect"

import { hideValues } from "../../../core/hideValues.ts"
import type { OpenEngine } from "../../../runtime/engines/OpenEngines.ts"
import { isSame, keyOf, type Named, without } from "../model/core/Named.ts"
import type { HostCommand } from "../model/nodeCalls.ts"
import type { ReplicaSettings, StartRecord } from "../model/records.ts"
import type { CheckedHost, Listed } from "./checkedHost.ts"
import { recordFor, withFlags } from "./core/settings.ts"
import type { ReplicaStore } from "./ReplicaStore.ts"

interface Parts {
  readonly host: CheckedHost
  readonly store: ReplicaStore
  readonly engine: OpenEngine
}

/** A replica that runs for this long has accepted its flags. */
const acceptedMillis = 10_000

export type KeptSettings = ReturnType<typeof keepSettings>

export const keepSettings = ({ engine, host, store }: Parts) => {
  /** The starts in a row after which a replica was not seen to work. */
  const attempts = new Map<string, { readonly role: string; readonly count: number; readonly at: number }>()
  const recordOf = (replica: Named) => store.starts().find(isSame(replica))
  return {
    /** Stores the flags, and returns what `start` of the host needs. */
    planStart: Effect.fnUntraced(function* (
      { command, group, launch, order: { name }, token }: HostCommand,
      role: "learner" | "voter",
      isRunning: boolean
    ) {
      if (host.suppliesSettings) return { command: launch?.command ?? command, hide: undefined }
      const own = { group, name }
      const last = attempts.get(keyOf({ group, name }))
      // An order can arrive twice. If the replica is still running, its last start has not ended.
      const exits = last?.role === role && launch?.hasRun !== true ? last.count - Number(isRunning) : 0
      const record = recordFor(recordOf(own) ?? { ...own, refused: [], listeners: [] }, launch, {
        exits,
        role
      })
      yield* store.admit(token, ({ starts = [] }) => ({
        starts: [...without(starts, own), record]
      }))
      attempts.set(keyOf(own), { role, count: exits + 1, at: yield* monotonicMillis })
      return {
        command: withFlags(launch?.command ?? command, record, role),
        hide: (text: string) => hideValues(text, record.flags?.map(({ argument }) => argument) ?? [])
      }
    }),
    /** Follows the latest list of the host. If the disk fails, the next one tries again. */
    follow: Effect.fnUntraced(function* (listed: Listed) {
      const now = yield* monotonicMillis
      const isRunning = new Map(listed.map((one) => [keyOf(one), one.isRunning]))
      for (const [key, { at }] of attempts)
        if (isRunning.get(key) !== false && now - at >= acceptedMillis) attempts.delete(key)
      const moving = new Set(store.records().intents.map(keyOf))
      const ended = store.starts().filter((one) => !moving.has(keyOf(one)))
      if (ended.length === 0) return
      const rests = new Map<StartRecord, ReadonlyArray<StartRecord>>()
      const check = Effect.fnUntraced(function* (record: StartRecord) {
        const runs = isRunning.get(keyOf(record))
        const present = runs === true ? yield* flagsOf(record, engine) : []
        rests.set(record, runs === undefined ? [] : stillLacking(record, present))
      })
      yield* Effect.forEach(ended, check, { concurrency: 16, discard: true })
      yield* Effect.ignore(
        store.update(({ starts = [] }) => ({ starts: starts.flatMap((one) => rests.get(one) ?? [one]) }))
      )
    }),
    /** Only names leave the node. */
    reported: (replica: Named): ReplicaSettings | undefined => {
      if (host.suppliesSettings) return undefined
      const record = recordOf(replica)
      return record && { refused: record.refused, listeners: record.listeners, isUnread: record.isUnread }
    }
  }
}

const flagsOf = (
  { group, listeners, refused }: StartRecord,
  engine: OpenEngine
): Effect.Effect<ReadonlyArray<string>> =>
  refused.length + listeners.length === 0
    ? Effect.succeed([])
    : engine.members.pipe(
        Effect.flatMap((driver) => driver?.localFlags?.(group) ?? Effect.succeed([])),
        Effect.timeout("2 seconds"),
        Effect.orElseSucceed((): ReadonlyArray<string> => [])
      )

/** After its move, a record drops the values, and lasts only while the replica lacks something. */
const stillLacking = (record: StartRecord, present: ReadonlyArray<string>): ReadonlyArray<StartRecord> => {
  const refused = record.refused.filter(({ name }) => !present.includes(name))
  const listeners = record.listeners.filter((name) => !present.includes(name))
  const lacks = refused.length + listeners.length > 0 || record.isUnread === true
  return lacks ? [{ ...record, flags: undefined, refused, listeners }] : []
}
