/** Runs the bundled `coterie`, and waits for things. */
import { readFileSync } from "node:fs"
import { join } from "node:path"

import { EngineProcess, pollUntil } from "@coterie/tools-engines"
import { Effect } from "effect"

/** Waits for a condition, for five minutes at most. */
export const until = (what: string, holds: () => Promise<boolean> | boolean): Effect.Effect<void> =>
  Effect.promise((signal) =>
    pollUntil(async () => ((await holds()) ? undefined : what), {
      timeoutMillis: 300_000,
      intervalMillis: 20,
      signal
    })
  )

/** Yields what starts a process with its log in this folder. The processes end with the scope. */
export const makeSpawner = Effect.fnUntraced(function* (directory: string) {
  const processes: Array<EngineProcess> = []
  yield* Effect.addFinalizer(() => Effect.promise(() => Promise.all(processes.map((one) => one.kill()))))
  return (name: string, words: readonly [string, ...ReadonlyArray<string>]) => {
    const id = `${name}-${processes.length}`
    const command = new EngineProcess({ id, command: words, logPath: join(directory, `${id}.log`) })
    processes.push(command)
    command.start()
    const printed = () => readFileSync(command.spec.logPath, "utf8")
    const ended = until(`the end of ${words.join(" ")}`, () => command.exit !== undefined)
    return { command, printed, ended: Effect.map(ended, () => `${command.exit}\n${printed()}`) }
  }
})
