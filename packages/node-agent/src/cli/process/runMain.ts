/** The `coterie` process: arguments in, output and exit code out. */
import { fstatSync, writeFileSync } from "node:fs"

import * as NodeServices from "@effect/platform-node/NodeServices"
import { Cause, Console, Effect, Exit, Layer, Logger, Runtime } from "effect"
import { CliConfig, CliError, CliOutput, Command } from "effect/cli"

import { version } from "../../version.ts"
import type { commandLine } from "../commandLine.ts"
import { CliFailure, exitCode, exitCodesHelp } from "../exit.ts"
import { builtIns } from "../options.ts"
import { StopSignal } from "../StopSignal.ts"
import { listenForSignals } from "./listenForSignals.ts"

/** The password of a URL, in its credentials or as a parameter. */
const passwordInUrl = /(?<=\/\/[^:/]*):.+@|password=[^&]+/gi

/** Prints an error. It may quote an argument, such as a URL that was given in the wrong place. */
const complain = (message: string): Effect.Effect<void> =>
  Console.error(
    process.argv
      .flatMap((argument) => argument.match(passwordInUrl) ?? [])
      .reduce(
        (rest, found) => rest.replaceAll(found, found.startsWith(":") ? ":***@" : "password=***"),
        message
      )
  )

/** Help that was asked for is data; what explains a mistake is not. */
const presenter: CliOutput.Presenter = {
  present: Effect.fnUntraced(function* (event) {
    if (event._tag !== "InvalidInvocation") {
      yield* CliOutput.defaultPresenter.present(event)
      if (event._tag === "Help" && event.commandPath.length === 1) yield* Console.log(`\n${exitCodesHelp}`)
      return
    }
    const formatter = yield* CliOutput.Formatter
    const command = event.commandPath.join(" ")
    yield* complain(formatter.formatErrors(event.errors))
    yield* Console.error(`\ncoterie: see ${command} --help`)
  })
}

/** What a command's end means for the process; what went wrong is said once, here. */
const exitCodeOf = <E>(exit: Exit.Exit<void, E>): Effect.Effect<number> => {
  if (Exit.isSuccess(exit)) return Effect.succeed(exitCode.ok)
  const { cause } = exit
  if (Cause.hasInterruptsOnly(cause)) return Effect.succeed(exitCode.interrupted)
  const error = Cause.squash(cause)
  if (error instanceof CliError.ShowHelp)
    return Effect.succeed(error.errors.length === 0 ? exitCode.ok : exitCode.usage)
  // Such a command has said it all on the standard output.
  if (error instanceof CliFailure && error.detail === "") return Effect.succeed(error.code)
  if (Cause.hasDies(cause) || !(error instanceof Error))
    return Effect.as(complain(`coterie: ${Cause.pretty(cause)}`), Runtime.getErrorExitCode(error))
  // A configuration has a line for each problem: each begins like the others.
  return Effect.as(complain(error.message.replace(/^/gm, "coterie: ")), Runtime.getErrorExitCode(error))
}

const surroundings = Layer.mergeAll(
  NodeServices.layer,
  Layer.succeed(Logger.LogToStderr, true),
  CliOutput.layerPresenter(presenter),
  CliConfig.layer({ builtIns })
)

/** A pipe takes only so much at once, and `process.exit` would drop the rest. */
const flushed = (stream: NodeJS.WriteStream): Effect.Effect<void> =>
  Effect.callback((resume) => {
    if (stream.writableLength === 0) resume(Effect.void)
    else stream.write("", () => resume(Effect.void))
  })

/** A daemon that has failed must end although nobody reads its log. */
const flushOutput = Effect.suspend(() =>
  Effect.andThen(flushed(process.stdout), Effect.timeoutOption(flushed(process.stderr), "10 seconds"))
)

/** Node drops the rest of a write of which the disk takes only a part. `writeFileSync` goes on, and so meets the error. */
const writeFilesWhole = (): void => {
  if (process.stdout.isTTY || !fstatSync(1).isFile()) return
  Reflect.set(process.stdout, "_write", (bytes: Buffer, _: unknown, done: (error?: unknown) => void) => {
    try {
      writeFileSync(1, bytes)
    } catch (error) {
      return done(error)
    }
    return done()
  })
}

const endProcess = (code: number, outputError: NodeJS.ErrnoException | null): never => {
  // A reader that has seen enough, such as head, closes the pipe: that is no failure, and does not undo one.
  if (outputError === null || outputError.code === "EPIPE") return process.exit(code)
  process.stderr.write(`coterie: the output is incomplete: ${outputError.message}\n`)
  return process.exit(exitCode.internal)
}

/** Runs the command line and ends the process. */
export const runMain = (root: ReturnType<typeof commandLine>): void => {
  let code: number = exitCode.ok
  writeFilesWhole()
  process.stdout.on("error", (error: Error) => endProcess(code, error))
  const stopSignal = listenForSignals(() => fiber.interruptUnsafe())
  const fiber = Command.run(root, { version }).pipe(
    Effect.exit,
    Effect.flatMap(exitCodeOf),
    Effect.tap((result) => Effect.sync(() => (code = result))),
    Effect.tap(flushOutput),
    Effect.provide(Layer.merge(surroundings, Layer.succeed(StopSignal, stopSignal))),
    Effect.runFork
  )
  // The event for a failure of the last write would come too late.
  fiber.addObserver((exit) =>
    endProcess(Exit.isSuccess(exit) ? exit.value : exitCode.interrupted, process.stdout.errored)
  )
}
