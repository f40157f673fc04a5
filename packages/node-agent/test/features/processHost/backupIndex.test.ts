import files from "node:fs/promises"
import { syncBuiltinESMExports } from "node:module"

import { assert, it } from "@effect/vitest"
import { Effect, Fiber } from "effect"
import { TestClock } from "effect/testing"
import { onTestFinished, vi } from "vitest"

import { openBackupIndex } from "../../../src/features/processHost/backups/backupIndex.ts"

it.effect("a directory that hangs blocks only one thread, and is read again once it responds", () =>
  Effect.gen(function* () {
    const index = yield* openBackupIndex("/missing/backups.json", () => ["/missing"])
    const mount = Promise.withResolvers()
    const readdir = vi.spyOn(files, "readdir").mockReturnValue(mount.promise)
    syncBuiltinESMExports()
    onTestFinished(() => {
      readdir.mockRestore()
      syncBuiltinESMExports()
    })
    for (let polls = 0; polls < 3; polls++) {
      const listing = yield* Effect.forkChild(Effect.flip(index.files))
      yield* TestClock.adjust("30 seconds")
      assert.match(String(yield* Fiber.join(listing)), /^DiskUnavailable: .*has not responded/)
    }
    assert.lengthOf(readdir.mock.calls, 1)
    mount.resolve([])
    assert.isEmpty(yield* index.files)
    assert.lengthOf(readdir.mock.calls, 2)
  })
)
