/** `PromiseStore` in a state file. */
import { resolve } from "node:path"

import { checkOptions } from "@coterie/membership/internal/options"
import { Effect, Layer, Schema } from "effect"

import { PromiseStore } from "./PromiseStore.ts"
import { changeStateFile, countsInFile, readStateFile } from "./stateFile.ts"

/** Keeps the epoch that this node has promised in a file of its own. */
export const FilePromiseStore = {
  /**
   * Stores the promise in the file at `path`, and creates its directory if necessary. Only one process may use the
   * file.
   */
  layer: (path: string): Layer.Layer<PromiseStore> =>
    Layer.effect(
      PromiseStore,
      Effect.map(checkOptions("FilePromiseStore", Options, { path }), () => make(resolve(path)))
    )
}

const Options = Schema.Struct({ path: Schema.NonEmptyString })

const make = (path: string) =>
  PromiseStore.of({
    survivesRestarts: true,
    shardCounts: countsInFile(path),
    load: Effect.map(readStateFile(path), ({ promised }) => promised),
    loadVoted: Effect.map(readStateFile(path), ({ voted }) => voted),
    save: (promised, voted) =>
      changeStateFile(path, (saved) => ({ promised: Math.max(promised, saved.promised), ...(voted && { voted }) }))
  })
