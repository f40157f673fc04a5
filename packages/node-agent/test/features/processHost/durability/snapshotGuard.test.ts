import fs from "node:fs/promises"
import { syncBuiltinESMExports } from "node:module"

import { assert, it, onTestFinished, vi } from "@effect/vitest"
import { Effect } from "effect"

import { guardSnapshots } from "../../../../src/features/processHost/durability/snapshotGuard.ts"
import { temporaryFolder } from "../../../temporaryFolder.ts"

it.live("a replica whose sync takes long holds up no other", () =>
  Effect.gen(function* () {
    // Each sync stalls at its first step.
    const readdir = vi.spyOn(fs, "readdir").mockReturnValue(new Promise(() => {}))
    syncBuiltinESMExports()
    onTestFinished(() => {
      readdir.mockRestore()
      syncBuiltinESMExports()
    })
    const engine = { unsyncedSnapshots: () => ({ directory: "." }) }
    for (const _ of [1, 2]) {
      const guard = yield* guardSnapshots(engine, yield* temporaryFolder, () => ({}))
      yield* guard.poll
    }
    yield* Effect.promise(() => vi.waitFor(() => assert.lengthOf(readdir.mock.calls, 2), 4000))
  })
)
