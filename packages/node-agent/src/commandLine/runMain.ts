/** The `coterie` process: its signals, its output streams and its end. */
import { fstatSync, writeFileSync } from "node:fs"

import * as NodeServices from "@effect/platform-node/NodeServices"
import { Effect, Exit, Layer, Logger, Stdio } from "effect"

import { exitCode } from "../cli/exit.ts"
import { listenForSignals } from "../cli/process/listenForSignals.ts"
import { SavesMemory } from "../cli/process/SavesMemory.ts"
import { StopSignal } from "../cli/StopSignal.ts"
import type { commandLine, Program } from "./commandLine.ts"
import { runCommandLine } from "./runCommandLine.ts"

const surroundings = Layer.merge(NodeServices.layer, Layer.succeed(Logger.LogToStderr, true))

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

const endProcess = (program: string, code: number, outputError: NodeJS.ErrnoException | null): never => {
  // A reader that has seen enough, such as head, closes the pipe: that is no failure, and does not undo one.
  if (outputError === null || outputError.code === "EPIPE") return process.exit(code)
  process.stderr.write(`${program}: the output is incomplete: ${outputError.message}\n`)
  return process.exit(exitCode.internal)
}

/** Runs the command line and ends the process. */
export const runMain = (root: ReturnType<typeof commandLine>, { savesMemory = false }: Program = {}): void => {
  let code: number = exitCode.ok
  writeFilesWhole()
  process.stdout.on("error", (error: Error) => endProcess(root.name, code, error))
  const stopSignal = listenForSignals(() => fiber.interruptUnsafe())
  const fiber = Stdio.Stdio.use(({ args }) => args).pipe(
    Effect.flatMap((args) => runCommandLine(root, args)),
    Effect.tap((result) => Effect.sync(() => (code = result))),
    Effect.tap(flushOutput),
    Effect.provide(Layer.merge(surroundings, Layer.succeed(StopSignal, stopSignal))),
    Effect.provideService(SavesMemory, savesMemory),
    Effect.runFork
  )
  // The event for a failure of the last write would come too late.
  fiber.addObserver((exit) =>
    endProcess(root.name, Exit.isSuccess(exit) ? exit.value : exitCode.interrupted, process.stdout.errored)
  )
}
