/** Sends the log lines of a program without Effect to that program's logger. */
import process from "node:process"
import { inspect } from "node:util"

import { Cause, Layer, Logger, type LogLevel, Predicate, References } from "effect"

import { OptionInvalid } from "./options.ts"

/** This logger takes its arguments in pino's order: fields, then the message. An error is in the field `err`. */
export interface ProgramLogger {
  info(fields: Record<string, unknown>, message: string): void
  warn(fields: Record<string, unknown>, message: string): void
  error(fields: Record<string, unknown>, message: string): void
}

/** A logger like that of NestJS, which has `log` in place of `info` and takes the message first. */
interface NestLogger {
  log(message: string): void
  warn(message: string): void
  error(message: string, stack?: string): void
}

/** Every function for programs without Effect takes this option. */
export interface LoggerOption {
  /**
   * pino, a `Logger` of NestJS, or any object with `info`, `warn` and `error` that take `(fields, message)`. By
   * default, warnings and errors go to the console.
   */
  readonly logger?: ProgramLogger | NestLogger | undefined
}

const has = (logger: unknown, method: string): boolean =>
  Predicate.hasProperty(logger, method) && Predicate.isFunction(logger[method])

/** Throws `OptionInvalid` unless the option is unset or has the methods of a logger. */
export const checkLogger = (of: string, logger: unknown): void => {
  if (logger === undefined) return
  if ((has(logger, "info") || has(logger, "log")) && has(logger, "warn") && has(logger, "error")) return
  const detail = "logger must be an object with the methods info, warn and error, or a Logger of NestJS"
  throw new OptionInvalid({ of, option: "logger", detail })
}

/** Logs from `info` upward to this logger. Without one, only warnings and errors are printed. */
export const layerLogger = (logger: LoggerOption["logger"]): Layer.Layer<never> =>
  logger === undefined
    ? Layer.succeed(References.MinimumLogLevel, "Warn")
    : Layer.merge(
        Logger.layer([forwardTo(isNest(logger) ? fromNest(logger) : logger)]),
        Layer.succeed(References.MinimumLogLevel, "Info")
      )

const isNest = (logger: ProgramLogger | NestLogger): logger is NestLogger => !has(logger, "info")

/**
 * Nest prints each further argument as a line of its own, or takes it for the context. So the fields go into the
 * message.
 */
const fromNest = (logger: NestLogger): ProgramLogger => ({
  info: (fields, message) => logger.log(oneLine(fields, message)),
  warn: (fields, message) => logger.warn(oneLine(fields, message)),
  error: (fields, message) => {
    const { err } = fields
    if (Predicate.isError(err) && err.stack !== undefined) logger.error(oneLine(fields, message), err.stack)
    else logger.error(oneLine(fields, message))
  }
})

const oneLine = (fields: Record<string, unknown>, message: string): string =>
  [message, ...Object.entries(fields).map(([name, value]) => `${name}=${show(value)}`)].join(" ")

const show = (value: unknown): string =>
  inspect(Predicate.isError(value) ? String(value) : value, { breakLength: Infinity, compact: true })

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
