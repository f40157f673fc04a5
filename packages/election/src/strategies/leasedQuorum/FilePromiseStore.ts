/**
 * `PromiseStore` in a small file that is replaced atomically: write a temporary file, sync it, rename it, and sync the
 * directory.
 */
import { readFile } from "node:fs/promises"
import { dirname, resolve } from "node:path"

import { checkOptions } from "@coterie/membership/internal/options"
import { replaceFile, syncFolder } from "@coterie/membership/internal/replaceFile"
import { Effect, Layer, Schema, Semaphore } from "effect"

import { PromisedEpoch, PromiseStore, PromiseStoreFailed } from "./PromiseStore.ts"

const Content = Schema.fromJsonString(Schema.Struct({ promised: PromisedEpoch }))
const decode = Schema.decodeUnknownSync(Content)

/** The number is no secret: as the umask says. */
const fileMode = 0o666

/** Keeps the epoch that this node has promised in a file of its own. */
export const FilePromiseStore = {
  /**
   * Stores the promise in the file at `path`, and creates its directory if necessary. Only one process may use the
   * file.
   */
  layer: (path: string): Layer.Layer<PromiseStore> =>
    Layer.effect(
      PromiseStore,
      Effect.flatMap(checkOptions("FilePromiseStore", Options, { path }), () => make(resolve(path)))
    )
}

const Options = Schema.Struct({ path: Schema.NonEmptyString })

const make = Effect.fnUntraced(function* (path: string) {
  const turn = yield* Semaphore.make(1)
  const attempt = <A>(operation: "load" | "save", run: () => Promise<A>) =>
    Effect.tryPromise({
      try: run,
      catch: (cause) => new PromiseStoreFailed({ operation, location: path, cause })
    })
  const load = attempt("load", () => read(path))
  return PromiseStore.of({
    survivesRestarts: true,
    load,
    save: (promised) =>
      load.pipe(
        Effect.flatMap((saved) =>
          promised > saved
            ? attempt("save", () => replaceFile(path, `${JSON.stringify({ promised })}\n`, fileMode))
            : Effect.void
        ),
        turn.withPermits(1),
        // Half a replacement is none; leaving in the middle would only leak the open file.
        Effect.uninterruptible
      )
  })
})

const read = async (path: string): Promise<number> => {
  try {
    const { promised } = decode(await readFile(path, "utf8"))
    // A replacement may have been cut short right before this: a power cut could still bring the old promise back.
    await syncFolder(dirname(path))
    return promised
  } catch (cause) {
    if (cause instanceof Error && "code" in cause && cause.code === "ENOENT") return 0
    throw cause
  }
}
