/**
 * The data of destroyed replicas. A directory's name says when and why it was set aside, so that doing so works on a
 * full disk.
 */
import { readdir, rename, rm } from "node:fs/promises"
import { basename, dirname, join } from "node:path"
import { unescape } from "node:querystring"

import { makeFolder, syncDirectory } from "@coterie/membership/internal/replaceFile"
import { Clock, Duration, Effect } from "effect"

import { tryTo } from "../../hosting/replicaFailure.ts"
import { ifMissing } from "../../system/attempt.ts"
import type { HostKeys } from "./config.ts"
import { diskOf } from "./measure.ts"

/** `replaced`: its group has all of its data. `empty`: it never had any, or was still founding its group. */
type Cause = "empty" | "removed" | "replaced"

export const removedIn = ({ directory }: HostKeys): string => join(directory, "removed")

export const setAside = Effect.fnUntraced(function* (keys: HostKeys, directory: string, cause: Cause) {
  const target = join(removedIn(keys), `${basename(directory)}@${yield* Clock.currentTimeMillis}.${cause}`)
  yield* tryTo(`move ${directory} to ${target}`, async () => {
    await makeFolder(removedIn(keys))
    await rename(directory, target).catch(ifMissing(undefined))
    // The node forgets the replica next, so a power cut must not bring it back.
    await syncDirectory(removedIn(keys))
    await syncDirectory(dirname(directory))
  })
  if (cause === "empty") yield* erase(target, "empty")
})

const erase = Effect.fnUntraced(function* (path: string, ground: "diskShort" | "empty" | "expired" | "purge") {
  yield* tryTo(`delete ${path}`, () =>
    rm(path, { recursive: true, force: true }).then(() => syncDirectory(dirname(path)))
  )
  const [group, replica] = basename(path)
    .split("@")
    .map((part) => unescape(part))
  yield* Effect.logInfo("erased the data of a deleted replica", { event: "replicas.erase", group, replica, ground })
})

/** Deletes all that is kept of this group's replicas. A group's name contains no `@`. */
export const purgeRemoved = Effect.fnUntraced(function* (keys: HostKeys, group: string) {
  for (const name of yield* namesIn(removedIn(keys)))
    if (name.startsWith(`${group}@`)) yield* erase(join(removedIn(keys), name), "purge")
})

const namesIn = (directory: string) => tryTo(`read ${directory}`, () => readdir(directory).catch(ifMissing([])))

/** Below the 90 % at which a node gets no more replicas, so that old data does not keep new replicas away. */
const shortShare = 0.85

/**
 * Deletes what has been kept for `keepRemoved`. While the disk is short, it also deletes replaced replicas, oldest
 * first.
 */
export const deleteExpired = Effect.fnUntraced(function* (keys: HostKeys, now: number) {
  const directory = removedIn(keys)
  const oldestFirst = (yield* namesIn(directory))
    .flatMap((name) => {
      const [, since, cause] = /@(\d+)\.(empty|removed|replaced)$/.exec(name) ?? []
      return cause === undefined ? [] : [{ name, cause, since: Number(since) }]
    })
    .toSorted((one, other) => one.since - other.since)
  const isShort = Effect.map(diskOf(directory), (disk) => disk.freeBytes < (1 - shortShare) * disk.totalBytes)
  const expiredSince = now - Duration.toMillis(keys.keepRemoved)
  for (const { cause, name, since } of oldestFirst) {
    const path = join(directory, name)
    if (cause === "empty") yield* erase(path, "empty")
    else if (since <= expiredSince) yield* erase(path, "expired")
    else if (cause === "replaced" && (yield* isShort)) yield* erase(path, "diskShort")
  }
})
