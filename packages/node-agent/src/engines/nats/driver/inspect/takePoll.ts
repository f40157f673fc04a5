/** One poll of a NATS cluster: connects to every server, and asks JetStream by way of one that has a meta leader. */
import { silenceOf } from "@coterie/election"
import { within } from "@coterie/election/driver"
import { Duration, Effect, Fiber, Result } from "effect"

import { addressesMax, normalized } from "../core/addresses.ts"
import type { Memory } from "../core/memory.ts"
import { mayBeCutOff } from "../core/nextQuestions.ts"
import type { Driver } from "../driver.ts"
import { greet } from "../greeting.ts"
import type { Contact, JetStreamAnswers, NatsPoll } from "../NatsSurvey.ts"
import { askJetStream, type Inquiry } from "./askJetStream.ts"
import { rollCall } from "./rollCall.ts"

const noAnswers: JetStreamAnswers = {
  streams: { failure: "noAnswer", detail: "no server answers" },
  consumers: new Map(),
  account: undefined,
  limits: undefined,
  system: undefined
}

/** Never fails: what is missing is part of the poll. */
export const takePoll = Effect.fnUntraced(function* (
  { driver, left, optional }: Pick<Inquiry, "driver" | "left" | "optional">,
  memory: Memory
): Effect.fn.Return<NatsPoll> {
  const remembered = new Map([...memory.servers].map(([name, { address }]) => [name, address]))
  const attempts = new Map<string, Fiber.Fiber<Contact>>()
  const tryAll = (addresses: ReadonlyArray<string>) =>
    Effect.forEach(addresses.flatMap(normalized), (address) =>
      attempts.has(address) || attempts.size >= addressesMax
        ? Effect.void
        : Effect.map(Effect.forkChild(contact(driver, address, left)), (fiber) => void attempts.set(address, fiber))
    )
  yield* tryAll([
    driver.options.url,
    ...[...remembered.values()].flatMap((address) => address ?? []),
    ...driver.options.servers
  ])
  const routed = () => [...attempts.values()].flatMap(idIfGreeted)
  const ask = (found: Pick<Inquiry, "address" | "server">) =>
    Effect.map(askJetStream({ ...found, driver, left, routed, optional }, memory.streamCount), (answers) => ({
      ...answers,
      entry: found.server
    }))
  const firstUsable = Effect.suspend(() => Effect.result(chooseEntry([...attempts.values()], memory.entry)))
  let entry = yield* firstUsable
  const greeted = Result.isSuccess(entry) ? entry.success.server : entry.failure
  yield* tryAll(greeted?.connect_urls ?? [])
  // A server that refuses us has still said where the others are.
  if (Result.isFailure(entry)) entry = yield* firstUsable
  const calling = yield* Effect.forkChild(
    Result.isFailure(entry)
      ? Effect.undefined
      : rollCall({ driver, left, optional, server: entry.success.server }, [...attempts.values()])
  )
  let answers = Result.isSuccess(entry) ? yield* ask(entry.success) : { ...noAnswers, entry: undefined }
  if (Result.isSuccess(entry) && mayBeCutOff(answers)) {
    const { address: tried } = entry.success
    const others = usable(
      [...attempts].flatMap(([address, fiber]) => (address === tried ? [] : [fiber])),
      memory.entry
    )
    const served = others.map((other) =>
      other.pipe(
        Effect.filterOrFail(({ server }) => server.jetstream === true),
        Effect.flatMap(ask),
        Effect.filterOrFail(({ streams }) => "found" in streams)
      )
    )
    const first = answers
    if (served.length > 0) answers = yield* Effect.orElseSucceed(Effect.raceAll(served), () => first)
  }
  // The entry advertises only the servers that it has a route to.
  yield* tryAll((yield* Fiber.joinAll(attempts.values())).flatMap(({ info }) => info?.connect_urls ?? []))
  const contacts = yield* Fiber.joinAll(attempts.values())
  return { ...answers, contacts, heardBy: yield* Fiber.join(calling), remembered }
})

const idIfGreeted = (attempt: Fiber.Fiber<Contact>) => {
  const exit = attempt.pollUnsafe()
  return (exit?._tag === "Success" ? exit.value.info?.server_id : undefined) ?? []
}

/**
 * The local server comes first, unless it hangs or has left the cluster. If no server is left in it, the cluster may
 * have a new name.
 */
const chooseEntry = (attempts: ReadonlyArray<Fiber.Fiber<Contact>>, known: Memory["entry"]) => {
  const race = Effect.raceAll(
    usable(attempts, known).map((attempt, index) => Effect.delay(attempt, index === 0 ? 0 : 300))
  )
  return known === undefined ? race : Effect.firstSuccessOf([race, ...usable(attempts, undefined)])
}

/**
 * Each succeeds if its server takes requests and is in the cluster of `known`. Otherwise it fails with what the server
 * said about itself.
 */
const usable = (attempts: Iterable<Fiber.Fiber<Contact>>, known: Memory["entry"]) =>
  [...attempts].map((attempt) =>
    Effect.flatMap(Fiber.join(attempt), ({ address, info, silence }) =>
      info === undefined || silence !== undefined || info.cluster !== (known ?? info).cluster
        ? Effect.fail(info)
        : Effect.succeed({ address, server: info })
    )
  )

const contact = Effect.fnUntraced(function* (
  { client, options }: Driver,
  address: string,
  left: Inquiry["left"]
): Effect.fn.Return<Contact> {
  const timeout = Duration.min(options.probeTimeout, Duration.times(yield* left, 0.8))
  const pinged = yield* Effect.result(within(timeout)(client.ping(address, timeout)))
  if (Result.isSuccess(pinged)) return { address, info: pinged.success.server, silence: undefined }
  const { failure } = pinged
  const silence =
    failure._tag === "Unauthorized"
      ? { cause: "login" as const, detail: failure.detail }
      : // The message of `Unavailable` speaks of the whole engine.
        silenceOf(failure._tag === "Unavailable" ? failure.detail : failure)
  const mayGreet = !["nameNotFound", "refused", "timedOut"].includes(silence.cause)
  const info = mayGreet ? yield* Effect.orElseSucceed(within(yield* left)(greet(address)), () => undefined) : undefined
  return { address, info, silence }
})
