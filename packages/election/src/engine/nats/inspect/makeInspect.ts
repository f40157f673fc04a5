/** Inspects a NATS cluster: connects to every server, and asks JetStream by way of one that has a meta leader. */
import { monotonicMillis } from "@coterie/membership"
import { Clock, Duration, Effect, Fiber, Result } from "effect"

import { type ConsensusGroups, Unauthorized, Unavailable } from "../../../ConsensusGroups.ts"
import type { EngineReading } from "../../../EngineReading.ts"
import { silenceOf } from "../../core/silenceOf.ts"
import { within } from "../../EngineHttp.ts"
import { during } from "../../transferLeadership.ts"
import type { Contact, JetStreamAnswers, NatsSurvey } from "../core/NatsSurvey.ts"
import { readingOf } from "../core/readingOf.ts"
import { routeFindings } from "../core/routeFindings.ts"
import type { Driver } from "../driver.ts"
import { greet } from "../greeting.ts"
import { nameOfPeer } from "../peerNames.ts"
import { askJetStream, type Inquiry } from "./askJetStream.ts"
import { addressesMax, findMissing, normalized } from "./findMissing.ts"
import { rollCall } from "./rollCall.ts"

/** A forbidden request is tried again after this time. */
const forbiddenMillis = 600_000
/** An ordinary account cannot see that a server was removed. So a silent server that holds none of its streams is forgotten after this time. */
const forgetMillis = 900_000
/** A deletion, or a new stream, reaches every current copy within this time. */
const gapMillis = 1000

/** What one inspection leaves for the next. */
interface Memory {
  /** By name: where the server was, and when it last answered or held something. */
  servers: ReadonlyMap<string, { readonly address: string | undefined; readonly seenAtMillis: number }>
  /** The local server when it was last asked, or else the first that was. Its cluster is ours. */
  entry: NatsSurvey["entry"]
  streamCount: number | undefined
  /** When each kind of request may be sent again. */
  readonly forbiddenUntil: Map<string, number>
}

const noAnswers: JetStreamAnswers = {
  streams: { failure: "noAnswer", detail: "no server answers" },
  consumers: new Map(),
  account: undefined,
  limits: undefined,
  system: undefined
}

/** Makes `inspect` for a driver. */
export const makeInspect = (driver: Driver): NonNullable<ConsensusGroups["Service"]["inspect"]> => {
  const memory: Memory = {
    servers: new Map(),
    entry: undefined,
    streamCount: undefined,
    forbiddenUntil: new Map()
  }
  return Effect.fnUntraced(
    function* ({ timeout }: { readonly timeout: Duration.Duration }) {
      const startMillis = yield* monotonicMillis
      // The rest is for the rules, and for the caller.
      const endMillis = startMillis + 0.92 * Duration.toMillis(timeout)
      const left = Effect.map(monotonicMillis, (now) => Duration.millis(Math.max(1, endMillis - now)))
      const survey = yield* takeSurvey(driver, memory, left)
      const refusal = refusalOf(survey, memory)
      if (refusal !== undefined) return yield* refusal
      const first = readingOf(survey)
      const missing = first.members.flatMap(({ address, name, silence }) =>
        address === undefined && silence?.cause === "unknown" ? [name] : []
      )
      const isWhole =
        missing.length === 0 && !isCutOff(survey) && first.findings.every(({ impairs }) => impairs !== "link")
      const found = isWhole ? survey : yield* findMissing(survey, missing, left)
      const isInDoubt = first.findings.some(
        ({ code, level }) => ["nats.copiesDiffer", "nats.unhealthy"].includes(code) && level === "note"
      )
      const later =
        isInDoubt && Duration.toMillis(yield* left) > 2 * gapMillis
          ? yield* Effect.delay(takeSurvey(driver, memory, left), gapMillis)
          : undefined
      const reading = found === survey && later === undefined ? first : readingOf(found, later)
      remember(memory, survey, reading, startMillis)
      const causes = routeFindings(found.routePorts ?? [], reading.findings, yield* Clock.currentTimeMillis)
      return { ...reading, findings: [...causes, ...reading.findings] }
    },
    during("inspect", "*")
  )
}

/** Why there is nothing to read. */
const refusalOf = ({ contacts: [local], entry, streams, system }: NatsSurvey, { servers }: Memory) => {
  if (system === undefined && "failure" in streams && streams.failure === "forbidden")
    return new Unauthorized({ detail: streams.detail })
  if (entry !== undefined || servers.size > 0 || local?.silence === undefined) return undefined
  return new (local.silence.cause === "login" ? Unauthorized : Unavailable)({ detail: local.silence.detail })
}

const takeSurvey = Effect.fnUntraced(function* (
  driver: Driver,
  memory: Memory,
  left: Inquiry["left"]
): Effect.fn.Return<NatsSurvey> {
  const remembered = new Map([...memory.servers].map(([name, { address }]) => [name, address]))
  const attempts = new Map<string, Fiber.Fiber<Contact>>()
  const tryAll = (addresses: ReadonlyArray<string>) =>
    Effect.forEach(addresses.flatMap(normalized), (address) =>
      attempts.has(address) || attempts.size >= addressesMax
        ? Effect.void
        : Effect.map(
            Effect.forkChild(contact(driver, address, left)),
            (fiber) => void attempts.set(address, fiber)
          )
    )
  yield* tryAll([
    driver.options.url,
    ...[...remembered.values()].flatMap((address) => address ?? []),
    ...driver.options.servers
  ])
  const optional = unlessForbidden(memory)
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
  if (Result.isSuccess(entry) && isCutOff(answers)) {
    const { address: tried } = entry.success
    const others = usable(
      [...attempts].flatMap(([address, fiber]) => (address === tried ? [] : [fiber])),
      memory.entry
    )
    const served = others.map((other) =>
      Effect.flatMap(other, ask).pipe(
        Effect.filterOrFail(
          (found) => isServed(found),
          () => "not served"
        )
      )
    )
    const first = answers
    if (served.length > 0) answers = yield* Effect.orElseSucceed(Effect.raceAll(served), () => first)
  }
  // The entry advertises only the servers that it has a route to.
  yield* tryAll((yield* Fiber.joinAll(attempts.values())).flatMap(({ info }) => info?.connect_urls ?? []))
  const contacts = yield* Fiber.joinAll(attempts.values())
  return { ...answers, contacts, heardBy: yield* Fiber.join(calling), nameOfPeer, remembered, deadRoutes: [] }
})

const idIfGreeted = (attempt: Fiber.Fiber<Contact>) => {
  const exit = attempt.pollUnsafe()
  return (exit?._tag === "Success" ? exit.value.info?.server_id : undefined) ?? []
}

/** The local server comes first, unless it hangs or has left the cluster. If no server is left in it, the cluster may have a new name. */
const chooseEntry = (attempts: ReadonlyArray<Fiber.Fiber<Contact>>, known: Memory["entry"]) => {
  const race = Effect.raceAll(
    usable(attempts, known).map((attempt, index) => Effect.delay(attempt, index === 0 ? 0 : 300))
  )
  return known === undefined ? race : Effect.firstSuccessOf([race, ...usable(attempts, undefined)])
}

/** Each succeeds if its server takes requests and is in the cluster of `known`. Otherwise it fails with what the server said about itself. */
const usable = (attempts: Iterable<Fiber.Fiber<Contact>>, known: Memory["entry"]) =>
  [...attempts].map((attempt) =>
    Effect.flatMap(Fiber.join(attempt), ({ address, info, silence }) =>
      info === undefined || silence !== undefined || info.cluster !== (known ?? info).cluster
        ? Effect.fail(info)
        : Effect.succeed({ address, server: info })
    )
  )

const isServed = ({ streams }: JetStreamAnswers): boolean => "found" in streams

/** The server that was asked may be the one that the others have lost. */
const isCutOff = ({ streams }: JetStreamAnswers): boolean =>
  "failure" in streams && (streams.failure === "noMetaLeader" || streams.failure === "noJetStream")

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
    failure._tag === "Unauthorized" ? { cause: "login" as const, detail: failure.detail } : silenceOf(failure)
  const mayGreet = !["nameNotFound", "refused", "timedOut"].includes(silence.cause)
  const info = mayGreet
    ? yield* Effect.orElseSucceed(within(yield* left)(greet(address)), () => undefined)
    : undefined
  return { address, info, silence }
})

const unlessForbidden =
  ({ forbiddenUntil }: Memory): Inquiry["optional"] =>
  (kind, request) =>
    Effect.flatMap(monotonicMillis, (now) =>
      now < (forbiddenUntil.get(kind) ?? 0)
        ? Effect.undefined
        : request.pipe(
            Effect.tapErrorTag("Unauthorized", ({ detail }) =>
              Effect.sync(() => /permission/i.test(detail) && forbiddenUntil.set(kind, now + forbiddenMillis))
            ),
            Effect.orElseSucceed(() => undefined)
          )
    )

const remember = (
  memory: Memory,
  { contacts: [local], entry, streams }: NatsSurvey,
  { groups, members }: EngineReading,
  nowMillis: number
): void => {
  const holders = new Set(
    groups.flatMap(({ copies, rule }) => (rule === "vote" ? [] : copies.map(({ member }) => member)))
  )
  const servers = members.map(({ address, name, silence }) => {
    const isSeen = silence === undefined || holders.has(name) || !("found" in streams)
    return [
      name,
      { address, seenAtMillis: isSeen ? nowMillis : (memory.servers.get(name)?.seenAtMillis ?? nowMillis) }
    ] as const
  })
  memory.servers = new Map(servers.filter(([, { seenAtMillis }]) => nowMillis - seenAtMillis < forgetMillis))
  if (memory.entry === undefined || (entry !== undefined && entry === local?.info)) memory.entry = entry
  if ("found" in streams) memory.streamCount = streams.found.length + streams.silent.length
}
