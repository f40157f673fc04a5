import disk from "node:fs/promises"
import { syncBuiltinESMExports } from "node:module"
import { join } from "node:path"

import { assert, describe, it } from "@effect/vitest"
import { Context, Effect, Layer } from "effect"

import { FilePromiseStore, PromiseStore } from "../../../src/index.ts"
import { temporaryFolder } from "../../support/temporaryFolder.ts"

const { open } = disk

/** Folders can be synced no more, or again. */
const failFolders = (fails: boolean): void => {
  disk.open = (path, flags) =>
    fails && flags === "r" ? Promise.reject(new Error("EIO: i/o error, fsync")) : open(path, flags)
  syncBuiltinESMExports()
}

describe("FilePromiseStore", () => {
  it.live("a promise that was replaced and not synced counts only once it is", () =>
    Effect.gen(function* () {
      const path = join(yield* temporaryFolder, "promise.json")
      const store = Context.get(yield* Layer.build(FilePromiseStore.layer(path)), PromiseStore)
      yield* store.save(5)
      yield* Effect.acquireRelease(
        Effect.sync(() => failFolders(true)),
        () => Effect.sync(() => failFolders(false))
      )
      yield* Effect.flip(store.save(7))
      yield* Effect.flip(store.save(7))
      yield* Effect.flip(store.load)
      failFolders(false)
      yield* store.save(7)
      assert.strictEqual(yield* store.load, 7)
    }).pipe(Effect.scoped)
  )
})
