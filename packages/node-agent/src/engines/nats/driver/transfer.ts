/**
 * A handover on JetStream: the leader steps down at once, and asks one server to campaign.
 *
 * JetStream's yes means only that the leader stepped down. A target that it has lost contact with gets no request:
 * another one does, or nobody.
 */
import {
  NotEligible,
  type SentFailure,
  type StepDownWish,
  transferLeadership,
  type TransferOutcome,
  type TransferWish,
  Unavailable,
  Unsupported
} from "@coterie/election"
import type { Reason } from "@coterie/election/driver"
import { Duration, Effect, Result, Schedule } from "effect"

import { isUncertain, lostContact, natsFailure, obeysTarget, unfitToLead } from "./core/natsAnswers.ts"
import { encodeRequest, type NatsGroup, type NatsRequest } from "./core/natsGroups.ts"
import { answerReason, askFor, type Driver, groupOf, type NatsReading, probeReplica, readGroup } from "./driver.ts"
import { decodeStepDown } from "./replies.ts"
import { decoderOf, RollCallReply } from "./reports.ts"

/** Hands the group's leadership to the target, or without one to whomever the server picks. */
export const transfer = (
  driver: Driver,
  name: string,
  wish: TransferWish | StepDownWish
): Effect.Effect<TransferOutcome, Reason> =>
  Effect.flatMap(groupOf(driver, name), (group) => {
    let isSent = false
    return transferLeadership(
      {
        read: Effect.suspend(() => (isSent ? readSuccessor(driver, name) : readSettled(driver, name, wish.target))),
        refuse: (reading) => refuse(reading, wish.target),
        probe: wish.target === undefined ? probeAny(driver, name) : probeTarget(driver, name, wish.target),
        send: () => {
          isSent = true
          return send(driver, group, wish.target)
        },
        verifyWindow: () => driver.options.verifyWindow,
        verifyInterval: driver.options.verifyInterval
      },
      wish
    )
  })

/**
 * Under writes, JetStream's `current` flickers, the more so the farther away the leader is. So a target counts as
 * behind only if it stays so.
 */
const readSettled = (driver: Driver, name: string, target = ""): Effect.Effect<NatsReading, Reason> =>
  Effect.repeat(readGroup(driver, name), {
    while: ({ health }) => {
      const seen = health.get(target)
      return seen !== undefined && !seen.isCurrent && lostContact(seen) === undefined
    },
    schedule: Schedule.spaced(driver.options.verifyInterval),
    times: 5
  })

/**
 * Reads the group after its step-down. Nearby servers elect in about 20 ms, and a drain hands its groups over one by
 * one, so the group is read again well before `verifyInterval` has passed.
 */
const readSuccessor = (driver: Driver, name: string): Effect.Effect<NatsReading, Reason> => {
  const { verifyInterval } = driver.options
  const read = readGroup(driver, name)
  // No server responds to a request that arrives just as the election ends.
  return Effect.repeat(Effect.raceFirst(read, Effect.delay(read, verifyInterval)), {
    while: ({ status: { electing, leader, self } }) => electing || leader === undefined || leader === self,
    schedule: Schedule.exponential(Duration.divideUnsafe(verifyInterval, 4)),
    times: 2
  })
}

const decodeRollCall = decoderOf(RollCallReply)

/**
 * With `no_advertise`, and across gateways, the target's address may be unknown. A reply by way of the local server
 * then shows that it runs.
 */
const probeTarget = Effect.fnUntraced(function* (driver: Driver, name: string, target: string) {
  const found = yield* Effect.result(driver.servers.find(target))
  if (Result.isSuccess(found)) return yield* Effect.asVoid(probeReplica(driver, name, target))
  const hasReplied = (replies: ReadonlyArray<string>) => decodeRollCall(replies.at(-1) ?? "")?.server.name === target
  const request: NatsRequest =
    driver.options.system === undefined ? { _tag: "RollCall" } : { _tag: "Report", report: "VARZ" }
  const asking = driver.client.survey(request, driver.options.probeTimeout, hasReplied)
  if (!hasReplied(yield* Effect.orElseSucceed(asking, () => []))) return yield* found.failure
})

/** Succeeds when another replica answers: a leader that lets go while nobody does would lead again, seconds later. */
const probeAny = (driver: Driver, name: string): Effect.Effect<unknown, Reason> =>
  Effect.gen(function* () {
    const { health, status } = yield* readGroup(driver, name)
    const others = status.voters.filter(({ id }) => {
      const seen = health.get(id)
      return id !== status.self && seen !== undefined && unfitToLead(seen) === undefined
    })
    const answers = yield* Effect.forEach(others, ({ id }) => Effect.result(probeTarget(driver, name, id)), {
      concurrency: others.length
    })
    if (answers.some(Result.isSuccess)) return
    return yield* new Unavailable({ detail: "no other replica is current and answers" })
  })

const refuse = ({ health, version }: NatsReading, target: string | undefined): Reason | undefined => {
  if (target === undefined) return undefined
  if (!obeysTarget(version)) {
    return new Unsupported({
      detail: `version ${version} picks any replica; a named one needs 2.11 or newer`
    })
  }
  const seen = health.get(target)
  const detail = seen === undefined ? undefined : unfitToLead(seen)
  return detail === undefined ? undefined : new NotEligible({ target, detail })
}

/** Sends the step-down; no answer leaves open whether it was read. */
const send = (
  driver: Driver,
  group: NatsGroup,
  preferred: string | undefined
): Effect.Effect<SentFailure | undefined> => {
  const request: NatsRequest = { _tag: "StepDown", group, preferred }
  const { subject } = encodeRequest(request)
  return askFor(driver, request, decodeStepDown, driver.options.transferTimeout).pipe(
    Effect.map(({ error, success }): SentFailure | undefined => {
      const problem = success === true ? undefined : (error ?? { code: 0, description: "no success" })
      return problem === undefined
        ? undefined
        : {
            reason: answerReason(driver, request, problem, preferred),
            isUncertain: isUncertain(natsFailure(subject, problem))
          }
    }),
    Effect.catch((reason) => Effect.succeed<SentFailure>({ reason, isUncertain: reason._tag !== "Unauthorized" }))
  )
}
