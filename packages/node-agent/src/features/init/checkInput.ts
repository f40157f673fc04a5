/** The checks that `init` and `join` make before they write anything. */
import { isIP, isIPv6 } from "node:net"

import { isWildcard } from "@coterie/membership/internal/hostPort"
import { Effect, Predicate, type Schema } from "effect"

import { type CliFailure, usageError } from "../../cli/exit.ts"
import { configFromCode } from "../../config/configFromCode.ts"
import { bare } from "./findMembers.ts"

export const usage = (detail: string): CliFailure => usageError(`${detail}; no file was written`)

/** Splits at the first equals sign. */
export const split = (text: string) => {
  const [name = "", ...rest] = text.split("=")
  return [name, rest.length === 0 ? undefined : rest.join("=")] as const
}

/** The host as it stands in a URL. */
export const hostIn = (given: string): Effect.Effect<string, CliFailure> => {
  const host = bare(given).toLowerCase()
  const isValid = isIP(host) === 0 ? /^(?![\d.]+$)[a-z\d][a-z\d.-]*$/.test(host) : !isWildcard(host)
  return isValid
    ? Effect.succeed(isIPv6(host) ? `[${host}]` : host)
    : Effect.fail(usage(`expected a machine's IP address or host name, without a port, got ${JSON.stringify(given)}`))
}

/** Returns the configuration, or fails with what an agent would say about it. It reads none of the files that it names. */
export const checkWritten = <Config>(schema: Schema.Codec<Config, unknown>, written: unknown) =>
  Effect.mapError(configFromCode(schema, Predicate.isObject(written) ? written : {}), ({ problems }) =>
    usage(problems.join("; "))
  )
