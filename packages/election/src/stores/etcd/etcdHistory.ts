/**
 * Tells a new lease from one that was released. A release deletes the key, so only etcd's history and the lease's notes
 * show that it has had a holder.
 */
import { Effect } from "effect"

import type { EtcdGateway, PastKey } from "./etcdGateway.ts"
import { encodeKey, encodeNoteKey } from "./etcdLease.ts"

/** The notes of jobs, of shards and of `StoreNote`. Only a holder writes them, and they are never deleted. */
const notesOfHolders = ["jobs", "leaders", "text"]

/** Newest first. They show every holder that led for at least half as many revisions as have passed since. */
const revisionsBefore = (revision: number): ReadonlyArray<number> => {
  const revisions = []
  for (let back = 1; back < revision; back = Math.ceil(1.5 * back)) revisions.push(revision - back)
  return revisions
}

/** Whether the lease was held before `revision`, as far as etcd has not compacted its history. */
export const wasHeld = Effect.fnUntraced(function* (
  gateway: EtcdGateway,
  { name, prefix, revision }: { readonly name: string; readonly prefix: string; readonly revision: number }
) {
  let left: ReadonlyArray<PastKey> = [
    ...notesOfHolders.map((note) => ({ key: encodeNoteKey(prefix, name, note) })),
    ...revisionsBefore(revision).map((past) => ({ key: encodeKey(prefix, name), revision: past }))
  ]
  for (let size = Math.min(left.length, 40); size > 0 && left.length > 0;) {
    const found = yield* gateway.hasAny(left.slice(0, size))
    if (found === true) return true
    if (found === "compacted") size = Math.floor(size / 2)
    else left = left.slice(size)
  }
  return false
})
