/** Reads an engine at the first of several addresses that works. */
import { silenceOf } from "@coterie/election"
import { monotonicMillis } from "@coterie/membership"
import { Duration, Effect, Option, Result } from "effect"

import { CliFailure, exitCode } from "../../cli/exit.ts"
import { Timeout } from "../../cli/options.ts"
import { isStarved, type Stalls, withStalls } from "../../engines/runningTime.ts"
import type { Contact } from "./Contact.ts"
import type { Target } from "./core/target.ts"
import { makeContact } from "./makeContact.ts"
import type { Endpoints } from "./readEndpoints.ts"
import { tooSlow } from "./tooSlow.ts"

/** The part of `--timeout` that requests may use. The rest is for the start of the process, and for the report. */
const requestShare = 0.85

/**
 * Each address has this head start on the next, so that a member that hangs costs little. The addresses after the fifth
 * start together.
 */
const headStartMillis = 250

/**
 * `read` must change nothing: when it fails, it runs again at another address. If all fail, the failure has a line for
 * each.
 */
export const atAnyMember = <A, R>(endpoints: Endpoints, read: (contact: Contact) => Effect.Effect<A, CliFailure, R>) =>
  withStalls((stalls) => tryEach(endpoints, read, stalls))

const tryEach = Effect.fnUntraced(function* <A, R>(
  endpoints: Endpoints,
  read: (contact: Contact) => Effect.Effect<A, CliFailure, R>,
  stalls: () => Stalls
) {
  const whole = yield* Timeout
  const limits = {
    // A server that hangs costs three requests.
    timeout: Duration.divideUnsafe(whole, 4),
    deadlineMillis: (yield* monotonicMillis) + requestShare * Duration.toMillis(whole)
  }
  const { source, targets } = endpoints
  const failures = new Map<Target, CliFailure>()
  const attempt = (target: Target, index: number) =>
    (index === 0 ? Effect.void : Effect.sleep(headStartMillis * Math.min(index, 5))).pipe(
      Effect.andThen(makeContact(endpoints, target, limits)),
      Effect.tapError((failure) => Effect.sync(() => failures.set(target, failure))),
      Effect.map((contact) => ({ contact, target }))
    )
  let remarks: ReadonlyArray<string> = source === undefined ? [] : [`using the address from ${source}`]
  do {
    const left = targets.filter((target) => !failures.has(target))
    const found = yield* Effect.option(Effect.raceAll(left.map(attempt)))
    if (Option.isNone(found)) break
    const { contact, target } = found.value
    const skipped = targets
      .slice(0, targets.indexOf(target))
      .map((other) => `skipped: ${failures.get(other)?.detail ?? `${other.address} does not answer in time`}`)
    remarks = contact.remarks
    const result = yield* Effect.result(read({ ...contact, remarks: [...remarks, ...skipped] }))
    if (Result.isSuccess(result)) return result.success
    if (result.failure.isInconclusive === true) return yield* result.failure
    failures.set(target, result.failure)
  } while (failures.size < targets.length && (yield* monotonicMillis) < limits.deadlineMillis)
  const all = targets.flatMap((target) => failures.get(target) ?? [])
  // A member that refuses says more than one that is down.
  const refusal = all.find(({ code }) => code !== exitCode.unreachable)
  const mayHaveTimedOut = all.some(({ detail }) => silenceOf(detail).cause === "timedOut")
  if (refusal === undefined && mayHaveTimedOut && isStarved(stalls())) return yield* tooSlow(stalls())
  return yield* new CliFailure({
    code: refusal?.code ?? exitCode.unreachable,
    detail: [...new Set(all.map(({ detail }) => detail)), ...remarks].join("\n")
  })
})
