/** Our own programs in the trial. */
import { execFileSync } from "node:child_process"
import { mkdirSync, mkdtempSync, rmSync } from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"

import { EngineProcess } from "@coterie/tools-engines"
import { Effect, Exit } from "effect"

/** A folder for configurations, state and logs. It stays if the trial fails. */
export const trialFolder = Effect.acquireRelease(
  Effect.sync(() => mkdtempSync(join(tmpdir(), "coterie-alerts-"))),
  (folder, exit) =>
    Effect.sync(() =>
      Exit.isSuccess(exit) ? rmSync(folder, { recursive: true }) : console.error(`logs are in ${folder}`)
    )
)

const root = join(import.meta.dirname, "../../../..")

/** Bundles `coterie` as it ships, inside its package, where it finds its version. Gives its path; it is removed when the scope closes. */
export const bundleAgent = Effect.gen(function* () {
  const cwd = join(root, "packages/node-agent")
  mkdirSync(join(cwd, ".cache"), { recursive: true })
  const folder = mkdtempSync(join(cwd, ".cache/trial-"))
  yield* Effect.addFinalizer(() => Effect.sync(() => rmSync(folder, { recursive: true })))
  execFileSync("npm", ["run", "bundle", "--", "--dir", folder], { cwd, stdio: "pipe" })
  return join(folder, "bin.js")
})

/** A process of Node that is not started yet, and is killed when the scope closes. */
export const makeProgram = (
  words: ReadonlyArray<string>,
  where: { readonly id: string; readonly logPath: string; readonly namespace?: string }
) =>
  Effect.acquireRelease(
    Effect.sync(() => new EngineProcess({ ...where, command: [process.execPath, ...words] })),
    (program) => Effect.promise(() => program.kill())
  )
