/**
 * Starts engines from a snapshot of the empty database. Making the snapshot takes seconds, so it is kept in the user's
 * cache directory.
 */
import { createHash } from "node:crypto"
import { readFileSync, statSync } from "node:fs"
import { mkdir, rename, rm, writeFile } from "node:fs/promises"
import { homedir } from "node:os"
import { dirname, join } from "node:path"
import { crc32 } from "node:zlib"

import { Duration, Effect, type Scope } from "effect"

import { note } from "../../../cli/print/output.ts"
import { environment } from "../../../cli/process/environment.ts"
import { int32 } from "../core/framing.ts"
import { levelSetting } from "../core/rewrite.ts"
import { setupSql, type TableShape } from "../core/setupSql.ts"
import type { SqlError } from "../SqlError.ts"
import { type Engine, pgliteImages, spawnEngine } from "./Engine.ts"

/** The strictest level at which no built-in table has to wait. */
const levelDefault = "bounded_staleness:3"

/** Starts an engine that lives as long as the scope. */
export type StartEngine = Effect.Effect<Engine, SqlError, Scope.Scope>

/** Makes the snapshot unless it is cached. `deadline` is that of a query. */
export const engineStarter = Effect.fnUntraced(function* (
  tables: ReadonlyArray<TableShape>,
  deadline: Duration.Duration
) {
  const spawn = spawnEngine({
    tables: tables.map(({ name }) => name),
    settings: ["shared_buffers=1MB", "TimeZone=UTC", `${levelSetting}=${levelDefault}`],
    orphanMillis: Math.ceil(2 * Duration.toMillis(deadline)) + 60_000
  })
  const setup = Buffer.from(setupSql(tables).join("\0"))
  const make = Effect.gen(function* () {
    if (process.stderr.isTTY) yield* note("preparing the SQL engine for its first use")
    const engine = yield* spawn
    yield* engine.send("M", setup)
    return (yield* engine.receive).body
  })
  const cached = yield* Effect.orElseSucceed(
    Effect.try(() => readSnapshot(cacheFile(setup))),
    () => undefined
  )
  const snapshot = cached ?? (yield* Effect.tap(Effect.scoped(make), (made) => keepSnapshot(setup, made)))
  const start: StartEngine = Effect.tap(spawn, (engine) => Effect.andThen(engine.send("L", snapshot), engine.receive))
  return { start }
})

/** Named after all that the snapshot depends on. */
const cacheFile = (setup: Buffer): string => {
  const build = Object.values(pgliteImages()).map((file) => statSync(file).size)
  const hash = createHash("sha256").update(build.join()).update(setup).digest("hex").slice(0, 16)
  const folder = environment["XDG_CACHE_HOME"] ?? ""
  return join(folder === "" ? join(homedir(), ".cache") : folder, "coterie", `sql-${hash}`)
}

/** Undefined if the file is damaged. */
const readSnapshot = (file: string): Buffer | undefined => {
  const bytes = readFileSync(file)
  const snapshot = bytes.subarray(4)
  return snapshot.length > 0 && bytes.readUInt32BE() === crc32(snapshot) ? snapshot : undefined
}

/** A full or read-only disk only makes the next start slow. */
const keepSnapshot = (setup: Buffer, snapshot: Buffer) =>
  Effect.tryPromise({
    try: async () => {
      const file = cacheFile(setup)
      await mkdir(dirname(file), { recursive: true, mode: 0o700 })
      // Several consoles may start for the first time together.
      const draft = `${file}.${process.pid}`
      try {
        await writeFile(draft, [int32(crc32(snapshot)), snapshot], { mode: 0o600 })
        await rename(draft, file)
      } finally {
        await rm(draft, { force: true })
      }
    },
    catch: (cause) => (cause instanceof Error ? cause.message : String(cause))
  }).pipe(
    Effect.catch((cause) =>
      note(
        `the SQL engine cannot be cached, so each start takes seconds longer; set XDG_CACHE_HOME to a writable directory (${cause})`
      )
    )
  )
