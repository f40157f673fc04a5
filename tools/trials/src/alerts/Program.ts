/** Our own programs in the trial. */
import { mkdtempSync, rmSync } from "node:fs"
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

/** A process of Node that is not started yet, and is killed when the scope closes. */
export const makeProgram = (
  words: ReadonlyArray<string>,
  where: { readonly id: string; readonly logPath: string; readonly namespace?: string }
) =>
  Effect.acquireRelease(
    Effect.sync(() => new EngineProcess({ ...where, command: [process.execPath, ...words] })),
    (program) => Effect.promise(() => program.kill())
  )
