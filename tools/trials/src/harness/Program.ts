import { readFileSync } from "node:fs"

import { EngineProcess, pollUntil } from "@coterie/tools-engines"
import { Effect } from "effect"

/** An agent, a command or a client, as a process with a log file. */
export class Program extends EngineProcess {
  readonly printed = (): string => readFileSync(this.spec.logPath, "utf8")

  /** Waits for five minutes at most. Gives a line on how it ended, and then its output. */
  readonly ended: Effect.Effect<string> = Effect.promise(async (signal) => {
    const look = () => (this.exit === undefined ? `the end of ${this.spec.command.join(" ")}` : undefined)
    await pollUntil(look, { timeoutMillis: 300_000, intervalMillis: 20, signal })
    return `${this.exit}\n${this.printed()}`
  })

  /** Repeats the probe while it rejects or gives false. Rejects with the end of the log if the process exits first. */
  async started(probe: () => Promise<unknown>, timeoutMillis: number = 90_000): Promise<void> {
    const failure = `${this.spec.id} did not start`
    const look = async () => (this.exit === undefined && (await probe()) === false ? failure : undefined)
    await pollUntil(look, { timeoutMillis, intervalMillis: 200 })
    if (this.exit !== undefined) throw new Error(`${failure}, and ended with ${this.exit}:\n${this.logTail(5)}`)
  }
}
