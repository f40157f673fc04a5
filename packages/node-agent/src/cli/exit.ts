/** How a command ends. The codes are stable; scripts rely on them. */
import { Effect, Runtime, Schema } from "effect"

/** Exit codes of `coterie`. */
export const exitCode = {
  ok: 0,
  internal: 1,
  usage: 2,
  unreachable: 3,
  degraded: 4,
  refused: 5,
  underWay: 6,
  elsewhere: 7,
  config: 9,
  interrupted: 130
} as const

/** What each exit code means, for the help and the manual. */
export const exitMeanings: ReadonlyArray<readonly [code: number, meaning: string]> = [
  [exitCode.ok, "Done"],
  [exitCode.internal, "Any other failure"],
  [exitCode.usage, "No such command, flag or value"],
  [
    exitCode.unreachable,
    "The agent, its engine or the leader does not answer, or there is no leader. With check: the verdict is unknown"
  ],
  [
    exitCode.degraded,
    "With check or --fail-on: not healthy. With ok-to-stop or check --without: the node may not stop. With jobs --max-age: a job is overdue"
  ],
  [exitCode.refused, "Refused; nothing was changed"],
  [exitCode.underWay, "Not finished: timed out, or something cannot move. The request may still take effect"],
  [exitCode.elsewhere, "The leader is not the node that you named"],
  [exitCode.config, "The configuration is invalid"],
  [exitCode.interrupted, "Interrupted"]
]

/** A command failed; the message is for the standard error output. */
export class CliFailure extends Schema.TaggedError<CliFailure>()("CliFailure", {
  code: Schema.Int,
  detail: Schema.String,
  /** The cause alone, if `detail` goes on with advice that a caller may want to replace. */
  problem: Schema.optional(Schema.String),
  /** It says nothing about the engine, so monitoring must not raise an alarm for the engine. */
  isInconclusive: Schema.optional(Schema.Boolean)
}) {
  override readonly [Runtime.errorExitCode] = this.code

  override get message(): string {
    return this.detail
  }
}

/** The command line is wrong. */
export const usageError = (detail: string): CliFailure => new CliFailure({ code: exitCode.usage, detail })

/** The command was refused, and has changed nothing. */
export const refusedError = (detail: string): CliFailure => new CliFailure({ code: exitCode.refused, detail })

/** The failure of a command that may have changed something already: `refused` would promise that it has not. */
export const afterChange = (failure: CliFailure): CliFailure =>
  failure.code === exitCode.refused ? new CliFailure({ code: exitCode.underWay, detail: failure.detail }) : failure

/** Fails with every problem on a line of its own. */
export const configFailure = (problems: ReadonlyArray<string>) =>
  Effect.fail(new CliFailure({ code: exitCode.config, detail: problems.join("\n") }))
