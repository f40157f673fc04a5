/**
 * Checks a PostgreSQL URL at the start. `pg` reads it only when it connects, where a mistake looks like a server that
 * is down.
 */
import { createSecureContext, type SecureContextOptions } from "node:tls"

import { OptionInvalid } from "@coterie/membership/internal/options"
import { Effect, Redacted } from "effect"

import type { Pg } from "./loadPg.ts"
import { stateOf } from "./postgresStates.ts"

/**
 * The URL to give to `pg`. Dies with `OptionInvalid` if no server could ever be reached with it. The message never
 * shows the URL.
 */
export const usableUrl = (pg: Pg, given: Redacted.Redacted): Effect.Effect<Redacted.Redacted> =>
  Effect.suspend(() => {
    const url = withSystemAuthorities(Redacted.value(given))
    const problem = textProblem(Redacted.value(given)) ?? settingsProblem(pg, url)
    return problem === undefined
      ? Effect.succeed(Redacted.make(url))
      : Effect.die(new OptionInvalid({ of: "store/postgres", option: "url", detail: `url ${problem}` }))
  })

/**
 * To psql, `sslrootcert=system` means the public CAs with `sslmode=verify-full`. `pg` would look for a file named
 * `system`.
 */
const withSystemAuthorities = (url: string): string => {
  const [, start = "", query = ""] = /^([^?#]*)\?([^#]*)/.exec(url) ?? []
  const parameters = query.split("&")
  if (!parameters.includes("sslrootcert=system")) return url
  const others = parameters.filter((parameter) => !/^(sslrootcert|sslmode)=/.test(parameter))
  return `${start}?${[...others, "sslmode=verify-full"].join("&")}`
}

const example = "postgres://user:password@host:5432/database"

const severalHosts =
  "names several hosts; name one that always leads to the primary, such as a DNS name or a load balancer"

const textProblem = (url: string): string | undefined => {
  // pg also takes `socket:/folder` and the bare directory of a Unix socket.
  if (!/^\s*([a-z][a-z\d+.-]*:)?\//i.test(url)) return `must look like ${example}`
  if (/[?&]sslrootcert=system(&|$)/.test(url) && /[?&]sslmode=(disable|no-verify)/.test(url))
    return "has sslrootcert=system, which verifies the server, and an sslmode that does not; remove one of them"
  const [, hosts = ""] = /\/\/(?:[^/?#]*@)?([^/?#]*)/.exec(url) ?? []
  // pg would use only the last `host=`.
  return hosts.includes(",") || /[?&]host=.*&host=/.test(url) ? severalHosts : undefined
}

/** A client that never connects parses the URL and reads its files, just as the pool's clients will. */
const settingsProblem = ({ Client }: Pg, url: string): string | undefined => {
  try {
    const { host, port, ssl } = new Client({ connectionString: url })
    if (!host.startsWith("/") && host.includes(",")) return severalHosts
    if (!(port >= 1 && port <= 65_535)) return "must have a port from 1 to 65535"
    return typeof ssl === "object" ? tlsProblem(ssl) : undefined
  } catch (cause) {
    if (cause instanceof URIError || stateOf(cause) === "ERR_INVALID_URL")
      return `must look like ${example}, with characters such as / ? # % in the password percent-encoded`
    const isOfFile = cause instanceof Error && "syscall" in cause
    return `${isOfFile ? "names a file that cannot be read" : "cannot be used"}: ${messageOf(cause)}`
  }
}

const tlsProblem = ({ ca, cert, key }: SecureContextOptions): string | undefined => {
  if (typeof ca === "string" && ca !== "" && !ca.includes("CERTIFICATE-----"))
    return "has an sslrootcert that holds no certificate in PEM format"
  try {
    createSecureContext({ cert, key })
    return undefined
  } catch (cause) {
    return `has an sslcert and an sslkey that are not a certificate and its key in PEM format: ${messageOf(cause)}`
  }
}

const messageOf = (cause: unknown): string => (cause instanceof Error ? cause.message : String(cause))
