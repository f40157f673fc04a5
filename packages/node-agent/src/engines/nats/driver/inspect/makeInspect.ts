/** Inspects a NATS cluster: asks what `core/nextQuestions.ts` wants to know, and has the answers judged. */
import { type ConsensusGroups, type InspectOptions, silenceOf, Unauthorized, Unavailable } from "@coterie/election"
import { during, readPeerChain, within } from "@coterie/election/driver"
import { monotonicMillis } from "@coterie/membership"
import { Clock, Duration, Effect, Schema } from "effect"

import { type Memory, remember } from "../core/memory.ts"
import { needsSecondPoll, planSearch, refusalOf, type SearchPlan } from "../core/nextQuestions.ts"
import { searchMillis } from "../core/Poll.ts"
import { judge } from "../diagnosis.ts"
import type { Driver } from "../driver.ts"
import { greet } from "../greeting.ts"
import { type Contact, type NatsPoll, NatsSurvey, type PortSearch } from "../NatsSurvey.ts"
import type { Inquiry } from "./askJetStream.ts"
import { takePoll } from "./takePoll.ts"

/** A forbidden request is tried again after this time. */
const forbiddenMillis = 600_000
/** A deletion, or a new stream, reaches every current replica within this time. */
const gapMillis = 1000

export const makeInspect = (driver: Driver): NonNullable<ConsensusGroups["Service"]["inspect"]> => {
  let memory: Memory = { servers: new Map() }
  const { denied, optional } = unlessForbidden()
  return Effect.fnUntraced(
    function* ({ onAnswers, readsData = false, timeout }: InspectOptions) {
      const startMillis = yield* monotonicMillis
      // The rest is for the rules, and for the caller.
      const endMillis = startMillis + 0.92 * Duration.toMillis(timeout)
      const left = Effect.map(monotonicMillis, (now) => Duration.millis(Math.max(1, endMillis - now)))
      const nextPoll = Effect.map(takePoll({ driver, left, optional }, memory), (poll): NatsPoll => ({
        ...poll,
        denied: denied(),
        hasSystemLogin: driver.options.system !== undefined
      }))
      const poll = yield* nextPoll
      const refusal = refusalOf(poll)
      if (refusal !== undefined)
        return yield* new (refusal.isOfLogin ? Unauthorized : Unavailable)({ detail: refusal.detail })
      const atMillis = yield* Clock.currentTimeMillis
      const first = judge({ atMillis, look: poll, isThorough: readsData })
      const plan = planSearch(poll, first, readsData)
      const search = plan && (yield* searchPorts(plan, yield* left))
      const later =
        needsSecondPoll(first) && Duration.toMillis(yield* left) > 2 * gapMillis
          ? yield* Effect.delay(nextPoll, gapMillis)
          : undefined
      const survey: NatsSurvey = { atMillis, look: poll, isThorough: readsData, search, later }
      onAnswers?.(Schema.encodeSync(Schema.toCodecJson(NatsSurvey))(survey))
      const reading = (search ?? later) === undefined ? first : judge(survey)
      memory = remember(memory, poll, reading, startMillis)
      return reading
    },
    during("inspect", "*")
  )
}

const unlessForbidden = () => {
  const forbiddenUntil = new Map<string, number>()
  const optional: Inquiry["optional"] = (kind, request) =>
    Effect.flatMap(monotonicMillis, (now) => {
      if (now < (forbiddenUntil.get(kind) ?? 0)) return Effect.undefined
      forbiddenUntil.delete(kind)
      return request.pipe(
        Effect.tapErrorTag("Unauthorized", ({ detail }) =>
          // Credentials that were refused are tried again at once.
          Effect.sync(() => forbiddenUntil.set(kind, now + (/permission/i.test(detail) ? forbiddenMillis : 0)))
        ),
        Effect.orElseSucceed(() => undefined)
      )
    })
  return { optional, denied: () => [...forbiddenUntil.keys()].toSorted() }
}

/** Firewalls often hide the route ports, and a healthy cluster is not worth a longer wait. */
const certificateMillis = 250

/**
 * Tries route ports, and the client ports beside them. It sends nothing but a TLS handshake. Takes at most half of the
 * time that is `left`.
 */
const searchPorts = Effect.fnUntraced(function* (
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
