/**
 * A file in the state directory that the host deletes when the disk is full. The agents' votes and the registry may
 * share the replicas' disk, and without a few free blocks, no operator could delete a group to make room.
 */
import { randomBytes } from "node:crypto"
import { rm, stat, writeFile } from "node:fs/promises"
import { join } from "node:path"

import { Effect } from "effect"

import { tryTo } from "../../../hosting/replicaFailure.ts"
import { ifMissing } from "../../../system/attempt.ts"

const reserveBytes = 4 * 2 ** 20

export const makeReserve = (stateFolder: string, directory: string) => {
  const file = join(stateFolder, "reserve")
  /** Undefined until the first poll. */
  let state: "held" | "needless" | "released" | undefined
  const find = tryTo(`read ${file}`, async () => {
    if ((await stat(stateFolder)).dev !== (await stat(directory)).dev) return "needless" as const
    return (await stat(file).then(({ size }) => size, ifMissing(0))) < reserveBytes
      ? ("released" as const)
      : ("held" as const)
  })
  const change = (to: "held" | "released", write: () => Promise<void>) =>
    Effect.suspend(() =>
      state === (to === "held" ? "released" : "held")
        ? Effect.ignore(Effect.map(tryTo(`change ${file}`, write), () => (state = to)))
        : Effect.void
    )
  return {
    /** The free bytes that belong to the reserve, and not to the replicas. */
    owedBytes: Effect.gen(function* () {
      state ??= yield* Effect.orElseSucceed(find, () => undefined)
      return state === "released" ? reserveBytes : 0
    }),
    release: change("released", () => rm(file, { force: true })),
    // A file system that compresses would store zeros in no space.
    restore: change("held", () => writeFile(file, randomBytes(reserveBytes), { mode: 0o600 }))
  }
}
