/** Tries route ports, and the client ports beside them. It sends nothing but a TLS handshake. */
import { silenceOf } from "@coterie/election"
import { readPeerChain, within } from "@coterie/election/driver"
import { Duration, Effect } from "effect"

import { searchMillis } from "../core/Look.ts"
import type { SearchPlan } from "../core/nextQuestions.ts"
import { greet } from "../greeting.ts"
import type { Contact, PortSearch } from "../NatsSurvey.ts"

/** Firewalls often hide the route ports, and a healthy cluster is not worth a longer wait. */
const certificateMillis = 250

/** Takes at most half of the time that is `left`. */
export const searchPorts = Effect.fnUntraced(function* (
  plan: SearchPlan,
  left: Duration.Duration
): Effect.fn.Return<PortSearch> {
  const millisMax = plan.isForCertificates ? certificateMillis : searchMillis
  // The listing may have used up the time, but a refusal comes at once.
  const timeoutMillis = Math.max(150, Math.min(Duration.toMillis(left) / 2, millisMax))
  const timeout = Duration.millis(timeoutMillis)
  const atOnce = { concurrency: "unbounded" } as const
  const atRoute = plan.isForCertificates ? tryHandshake : tryRoute
  const [routes, clients] = yield* Effect.all(
    [
      Effect.forEach(plan.routes, (address) => atRoute(address, timeout), atOnce),
      Effect.forEach(plan.clients, (address) => tryGreeting(address, timeout), atOnce)
    ],
    atOnce
  )
  return { routes, clients, timeoutMillis }
})

type AtRoute = Effect.Effect<PortSearch["routes"][number]>

const tryGreeting = (address: string, timeout: Duration.Duration): Effect.Effect<Contact> =>
  Effect.match(within(timeout)(greet(address)), {
    onSuccess: (info) => ({ address, info }),
    onFailure: (failure) =>
      failure._tag === "ProtocolViolation" ? { address } : { address, silence: silenceOf(failure) }
  })

const tryHandshake = (address: string, timeout: Duration.Duration): AtRoute =>
  Effect.map(readPeerChain(`https://${address}`, undefined, timeout), (chain) => ({ address, chain }))

/**
 * A route port with TLS says nothing before the handshake. One without it would log ours as an error, so it gets time
 * to speak first.
 */
const tryRoute = (address: string, timeout: Duration.Duration): AtRoute =>
  Effect.raceFirst(
    Effect.map(tryGreeting(address, timeout), (contact) => ({ ...contact, chain: [] })),
    tryHandshake(address, timeout).pipe(
      Effect.delay(Duration.times(timeout, 0.3)),
      Effect.flatMap((found) => (found.chain.length === 0 ? Effect.never : Effect.succeed(found)))
    )
  )
