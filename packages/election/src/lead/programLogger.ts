/** Sends the log lines of a program without Effect to that program's logger. */
import process from "node:process"
import { inspect } from "node:util"

import { OptionInvalid } from "@coterie/membership/options"
import { Cause, Layer, Logger, type LogLevel, Predicate, References } from "effect"

/** A logger with pino's order of arguments: fields, then the message. An error is in the field `err`. */
export interface ProgramLogger {
  info(fields: Record<string, unknown>, message: string): void
  warn(fields: Record<string, unknown>, message: string): void
  error(fields: Record<string, unknown>, message: string): void
}

/** The option of every function for programs without Effect. */
export interface LoggerOption {
  /** pino, or any object with `info`, `warn` and `error` that take `(fields, message)`. By default, warnings and errors go to the console. */
  readonly logger?: ProgramLogger | undefined
}

/** Throws `OptionInvalid` unless the option is unset or has the methods of a logger. */
export const checkLogger = (of: string, logger: unknown): void => {
  const has = (method: string) =>
    Predicate.hasProperty(logger, method) && Predicate.isFunction(logger[method])
  if (logger === undefined || ["info", "warn", "error"].every(has)) return
  const detail = "logger must be an object with the methods info, warn and error"
  throw new OptionInvalid({ of, option: "logger", detail })
}

/** Logs from `info` upward to this logger. Without one, only warnings and errors are printed. */
export const layerLogger = (logger: ProgramLogger | undefined): Layer.Layer<never> =>
  logger === undefined
    ? Layer.succeed(References.MinimumLogLevel, "Warn")
    : Layer.merge(Logger.layer([forwardTo(logger)]), Layer.succeed(References.MinimumLogLevel, "Info"))

const methodOf = (level: LogLevel.LogLevel): keyof ProgramLogger => {
  if (level === "Error" || level === "Fatal") return "error"
  return level === "Warn" ? "warn" : "info"
}

const forwardTo = (logger: ProgramLogger) =>
  Logger.make<unknown, void>(({ cause, fiber, logLevel, message }) => {
    const fields: Record<string, unknown> = { ...fiber.getRef(References.CurrentLogAnnotations) }
    const words: Array<string> = []
    for (const part of [message].flat()) {
      if (Predicate.isError(part)) fields["err"] = part
      else if (Predicate.isObject(part)) Object.assign(fields, part)
      else words.push(String(part))
    }
    if (cause.reasons.length > 0) fields["err"] = Cause.squash(cause)
    try {
      logger[methodOf(logLevel)](fields, words.join(" "))
    } catch (thrown) {
      // Thrown on, it would end the loop that logged, perhaps the one that renews leases.
      process.emitWarning(`the option logger threw for: ${words.join(" ")}`, { detail: inspect(thrown) })
    }
  })
