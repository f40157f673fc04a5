/** An engine that was found at an address. */
import { silenceOf } from "@coterie/election"
import { monotonicMillis } from "@coterie/membership"
import { Duration, Effect } from "effect"

import { CliFailure, exitCode, refusedError } from "../../cli/exit.ts"
import type { Access } from "../../engines/EngineAddress.ts"
import type { EngineProblem } from "../../engines/EngineSession.ts"
import { type FindableKind, usualPorts } from "./core/target.ts"

/** The node that the operator named. */
export interface Contact {
  readonly kind: FindableKind
  readonly isSecure: boolean
  /** The node's own name, if it greeted with it. */
  readonly name: string | undefined
  /** host:port */
  readonly address: string
  /** Without credentials. */
  readonly url: string
  /** Every address that was given, in the form of `url`. */
  readonly urls?: ReadonlyArray<string> | undefined
  readonly access: Access
  /** How long one request may take. */
  readonly timeout: Duration.Duration
  /** When the last request must have ended, by `monotonicMillis`. */
  readonly deadlineMillis: number
  /** For the standard error output: what was taken from a file or a variable, and which addresses were skipped. */
  readonly remarks: ReadonlyArray<string>
}

/** The time until the deadline. */
export const timeLeft = ({ deadlineMillis }: Contact): Effect.Effect<Duration.Duration> =>
  Effect.map(monotonicMillis, (nowMillis) => Duration.millis(Math.max(1, Math.floor(deadlineMillis - nowMillis))))

/** Ends a request after `timeout`, or at the deadline if that comes first. */
export const inTime = <A>(contact: Contact, request: Effect.Effect<A, EngineProblem>, timeout = contact.timeout) =>
  Effect.flatMap(timeLeft(contact), (left) => {
    const duration = Duration.min(timeout, left)
    const detail = Duration.isLessThan(left, timeout)
      ? "no answer within the rest of --timeout"
      : `no answer within ${Duration.format(duration)}`
    return Effect.timeoutOrElse(request, {
      duration,
      orElse: () => Effect.fail<EngineProblem>({ kind: "TimedOut", detail })
    })
  })

/** One sentence about a named node that does not tell its state. */
export const explainProblem = (contact: Contact, problem: EngineProblem): CliFailure => {
  const { address, kind } = contact
  const engine = `${kind.title} at ${address}`
  const own = kind.address.explain?.(problem, address)
  if (own !== undefined) return refusedError(own)
  if (problem.kind === "Unauthorized") return refusedError(`${engine} ${loginAdvice(contact)}`)
  if (silenceOf(problem.detail).cause === "certificate")
    return refusedError(`TLS to ${engine} failed (${problem.detail}); check --tls-ca, --tls-cert and --tls-key`)
  return problem.kind === "ProtocolViolation"
    ? refusedError(
        `${engine} sends a response that Coterie cannot read (${problem.detail}); check that this is its port for clients: ${usualPorts([kind])}`
      )
    : new CliFailure({
        code: exitCode.unreachable,
        detail: `${engine} cannot be read (${problem.detail}); try another node`
      })
}

const loginAdvice = ({ access, kind: { address } }: Contact): string => {
  const rights = address.rights === undefined ? "" : `, and that the user has ${address.rights}`
  const hint = address.loginHint === undefined ? "" : `; ${address.loginHint}`
  return (access.password ?? access.token ?? access.credentials_file ?? access.system) === undefined
    ? `requires credentials; give --username and --password-file${hint}`
    : `rejects the credentials; check the user name and the password${rights}${hint}`
}
