/**
 * Checks the pages of a database. SQLite reads the whole file in one blocking call, so that runs in a thread of its
 * own.
 */
import { once } from "node:events"
import { constants } from "node:fs"
import { copyFile, stat } from "node:fs/promises"
import { join } from "node:path"
import { pathToFileURL } from "node:url"
import { Worker } from "node:worker_threads"

import { pageVerdict } from "@coterie/election/internal/core/pageCheck"
import { Effect, Schema } from "effect"

import { attempt, ifMissing } from "../../../system/attempt.ts"

/** As text, it needs no file of its own in a bundle. */
const script = `
const { parentPort, workerData } = process.getBuiltinModule("node:worker_threads")
try {
  const { DatabaseSync } = process.getBuiltinModule("node:sqlite")
  const database = new DatabaseSync(new URL(workerData), { readOnly: true })
  parentPort.postMessage({ row: database.prepare("PRAGMA quick_check(1)").get().quick_check })
} catch (error) {
  parentPort.postMessage({ error: error.message })
}`

const decodeResult = Schema.decodeUnknownSync(
  Schema.Union([Schema.Struct({ row: Schema.String }), Schema.Struct({ error: Schema.String })])
)

/** Says how a backup is damaged, if it is. Fails if the check cannot tell. */
export const checkPages = (file: string) =>
  // `immutable` keeps SQLite from creating a WAL beside the file.
  findDamage(`${pathToFileURL(file).href}?immutable=1`)

const versionOf = (file: string) => stat(file, { bigint: true }).then(({ ctimeNs, ino }) => `${ino}@${ctimeNs}`)

/**
 * Checks a copy, because a second SQLite on the live file can delete rqlite's WAL. Only a checkpoint or a restore
 * changes that file. So if it has not changed meanwhile, the copied WAL belongs to it.
 */
export const isFileDamaged = Effect.fnUntraced(function* (dataDirectory: string, scratch: string) {
  const live = join(dataDirectory, "db.sqlite")
  const copy = join(scratch, "db.sqlite")
  yield* Effect.uninterruptible(
    attempt(`copy ${live}`, async () => {
      const before = await versionOf(live)
      await copyFile(live, copy, constants.COPYFILE_FICLONE)
      await copyFile(`${live}-wal`, `${copy}-wal`, constants.COPYFILE_FICLONE).catch(ifMissing(undefined))
      if ((await versionOf(live)) !== before) throw new Error("it has changed meanwhile")
    })
  )
  return (yield* findDamage(pathToFileURL(copy).href)) !== undefined
})

const findDamage = Effect.fnUntraced(function* (workerData: string) {
  const result = yield* attempt("check its pages", async (signal) => {
    const thread = new Worker(script, { eval: true, execArgv: ["--no-warnings"], workerData })
    const messages: ReadonlyArray<unknown> = await once(thread, "message", { signal }).finally(
      () => void thread.terminate()
    )
    return decodeResult(messages[0])
  })
  const verdict = pageVerdict(result)
  if (verdict === "brokenPages") return "its SQLite file fails PRAGMA quick_check"
  // Our SQLite may lack an extension of the tenant, or the syntax of its schema.
  if (verdict === "content" || !("error" in result)) return undefined
  return yield* Effect.fail(`cannot check its pages: ${result.error}`)
})
