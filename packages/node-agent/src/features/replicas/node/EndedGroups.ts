/**
 * Each node remembers the ids of deleted and recovered groups outside the registry, so that no old disk or old registry
 * brings one back.
 */
import { Effect, Queue, Schema, Semaphore, Struct } from "effect"

import { EndedIds } from "../model/RegistryEntry.ts"
import { readState, stateWriter } from "./stateFile.ts"

/** A later version may only add fields, and they must be optional. */
const Content = Schema.Struct({ schema: Schema.Literal("ended-groups/v1"), ...EndedIds.fields })

/** So many ids of each kind are kept on disk. */
export const endedIdsMax = 1000

/** A later kind overrides an earlier one. */
const kinds = ["abandoned", "voided", "deleted"] as const

export type EndedGroups = Effect.Success<ReturnType<typeof openEndedGroups>>

export const openEndedGroups = Effect.fnUntraced(function* (path: string) {
  const empty: typeof Content.Type = { schema: "ended-groups/v1", deleted: [], abandoned: [] }
  const ends = new Map<string, keyof EndedIds>()
  const lock = yield* Semaphore.make(1)
  const news = yield* Queue.sliding<void>(1)
  const stored = yield* readState(path, Content, empty, "to rely on the other agents' copies")
  let latest: typeof Content.Type = { ...Struct.omit(stored, ["voided"]), ...empty }
  const add = (ids: EndedIds, age: "recent" | "unknown") => {
    kinds.forEach((kind, rank) => {
      const added = (ids[kind] ?? []).filter((id) => kinds.findIndex((one) => one === ends.get(id)) < rank)
      if (added.length === 0) return
      for (const id of added) ends.set(id, kind)
      const all = age === "recent" ? [...(latest[kind] ?? []), ...added] : [...added, ...(latest[kind] ?? [])]
      latest = { ...latest, [kind]: all.slice(-endedIdsMax) }
      Queue.offerUnsafe(news, undefined)
    })
  }
  add(stored, "recent")
  let saved = latest
  const write = stateWriter(path)
  const save = Effect.gen(function* () {
    const next = latest
    if (next !== saved) yield* write(next)
    saved = next
  }).pipe(Effect.uninterruptible, lock.withPermits(1), Effect.ignore)
  return {
    ends,
    latest: (): EndedIds => latest,
    /** Waits for an id that is new to this node. */
    nextChange: Queue.take(news),
    /** Ids of unknown age push no recent ones off the disk. If the disk fails, the next call writes them. */
    learn: (ids: EndedIds, age: "recent" | "unknown") =>
      Effect.andThen(
        Effect.sync(() => add(ids, age)),
        save
      )
  }
})
