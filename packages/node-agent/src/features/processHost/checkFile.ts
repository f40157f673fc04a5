/** Checks the pages of a running replica's database, for an engine that refuses to. */
import { mkdir, rm } from "node:fs/promises"
import { join } from "node:path"

import type { Replica } from "@coterie/rebalancer"
import { Effect, Fiber, Semaphore } from "effect"

import { tryTo } from "../../hosting/replicaFailure.ts"
import type { Hosted, HostedReplicas } from "./hostedReplicas.ts"
import { diskOf, sizeOf } from "./measure.ts"
import type { HostParts } from "./replicaHome.ts"
import { replicaFiles } from "./replicaRecord.ts"

/** Returns the host's `isFileDamaged`. One copy exists at a time, and callers for one replica share its check. */
export const makeCheckFile = Effect.fnUntraced(function* ({ disk, engine }: HostParts, replicas: HostedReplicas) {
  const scope = yield* Effect.scope
  const turn = yield* Semaphore.make(1)
  const checks = new WeakMap<Hosted, Fiber.Fiber<boolean | undefined>>()
  const check = Effect.fnUntraced(
    function* ({ home }: Hosted) {
      if (engine.isFileDamaged === undefined) return undefined
      yield* disk.requireWritable
      const data = home.pathOf("data")
      const sizes = yield* Effect.forEach(engine.backup?.files ?? [], (file) => sizeOf(join(data, file)))
      const { freeBytes, totalBytes } = yield* diskOf(data)
      if (sizes.reduce((sum, size) => sum + size, 0) > freeBytes - totalBytes / 20) return undefined
      const scratch = join(home.directory, replicaFiles.check)
      const remove = tryTo(`delete ${scratch}`, () => rm(scratch, { recursive: true, force: true }))
      yield* remove
      yield* tryTo(`create ${scratch}`, () => mkdir(scratch, { mode: 0o700 }))
      return yield* Effect.ensuring(engine.isFileDamaged(data, scratch), Effect.ignore(remove))
    },
    Effect.timeout("30 seconds"),
    turn.withPermits(1),
    Effect.orElseSucceed(() => undefined)
  )
  return Effect.fnUntraced(function* (replica: Replica) {
    const one = replicas.find(replica)
    if (one === undefined) return undefined
    const last = checks.get(one)
    const fiber = last !== undefined && last.pollUnsafe() === undefined ? last : yield* Effect.forkIn(check(one), scope)
    checks.set(one, fiber)
    return yield* Fiber.join(fiber)
  })
})
