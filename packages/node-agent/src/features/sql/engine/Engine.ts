/**
 * The console's end of a child process that runs PostgreSQL.
 *
 * | to the child                                       | from the child                                            |
 * | -------------------------------------------------- | --------------------------------------------------------- |
 * | `M` make a database with these statements          | `S` its snapshot                                          |
 * | `L` load this snapshot                             | `Z` ready for the next message                            |
 * | `Q` run these bytes of a client                    | `O` bytes for the client, `A` a question, and at last `Z` |
 * | `D` make this value the default of this setting    | `Z`                                                       |
 * | `R` the answer to a question, or `F` for a failure |                                                           |
 */
import { spawn } from "node:child_process"
import { existsSync } from "node:fs"
import { dirname, extname, join } from "node:path"

import { Effect, Predicate, type Scope } from "effect"

import { nodeCommand } from "../../../cli/process/nodeCommand.ts"
import { encodeMessages, type Message } from "../core/framing.ts"
import { sqlState } from "../core/SqlProblem.ts"
import { messageReader } from "../messageReader.ts"
import { type SqlError, sqlError } from "../SqlError.ts"
import type { EngineOptions } from "./engineProcess.ts"

/** A child process. */
export interface Engine {
  send(type: "D" | "F" | "L" | "M" | "Q" | "R", body: Buffer): Effect.Effect<void>
  /** Fails when the process has ended. Do not use the engine again after interrupting this. */
  readonly receive: Effect.Effect<Message, SqlError>
}

/**
 * The directory of PGlite's files. The build puts them beside the bundled program, for the library too; the sources use
 * the package.
 */
const pgliteFolder = (): string =>
  ["pglite", "../program/pglite"]
    .map((copy) => join(import.meta.dirname, copy))
    .find((copy) => existsSync(join(copy, "index.js"))) ??
  // An import of `createRequire` would clash with the usual banner of esbuild.
  dirname(
    process
      .getBuiltinModule("node:module")
      .createRequire(import.meta.url)
      .resolve("@electric-sql/pglite")
  )

/** PGlite's two large files. The build's copies are compressed. */
export const pgliteImages = (): EngineOptions["images"] => {
  const folder = pgliteFolder()
  const suffix = existsSync(join(folder, "pglite.wasm.zst")) ? ".zst" : ""
  return { wasm: join(folder, `pglite.wasm${suffix}`), data: join(folder, `pglite.data${suffix}`) }
}

/** Starts a process, and kills it when the scope closes. */
export const spawnEngine = Effect.fnUntraced(function* (
  options: Omit<EngineOptions, "images" | "pgliteFolder">
): Effect.fn.Return<Engine, never, Scope.Scope> {
  const script = join(import.meta.dirname, `engineProcess${extname(import.meta.filename)}`)
  const folder = pgliteFolder()
  const flags = [
    // The optimizing compiler would double the memory and slow the start.
    "--liftoff-only",
    "--no-warnings",
    "--permission",
    `--allow-fs-read=${script}`,
    `--allow-fs-read=${folder}`
  ]
  const allOptions: EngineOptions = { ...options, pgliteFolder: folder, images: pgliteImages() }
  const { args, executable } = nodeCommand(script, [JSON.stringify(allOptions)], flags)
  const child = yield* Effect.acquireRelease(
    // The environment stays here, because it may hold the token. So does the current directory: if that is gone, no thread can start.
    Effect.sync(() => spawn(executable, args, { env: {}, cwd: "/" })),
    (started) => Effect.sync(() => started.kill("SIGKILL"))
  )
  let lastWords = ""
  child.stderr.on("data", (chunk: Buffer) => (lastWords = `${lastWords}${chunk.toString()}`.slice(-300)))
  child.on("error", ({ message }) => (lastWords = message))
  // `receive` reports that the process has ended.
  child.stdin.on("error", () => undefined)
  const closed = new Promise<string>((resolve) => {
    child.on("close", (code, signal) => resolve(lastWords.trim() || (signal ?? `exit code ${code}`)))
  })
  const ended = Effect.flatMap(
    Effect.promise(() => closed),
    (cause) => sqlError(sqlState.engineEnded, `the SQL engine has ended: ${cause}`)
  )
  const read = messageReader(child.stdout)
  return {
    send: (type, body) => Effect.sync(() => void child.stdin.write(encodeMessages([{ type, body }]))),
    receive: Effect.filterOrElse(read({ types: "AOSZ", bytesMax: 2 ** 31 }), Predicate.isNotUndefined, () => ended)
  }
})
