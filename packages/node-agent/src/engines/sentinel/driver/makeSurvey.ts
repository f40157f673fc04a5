/**
 * Finds the servers and Sentinels from any one of them, and asks each. One that is unreachable is a fact like any
 * other.
 */
import { monotonicMillis } from "@coterie/membership"
import { Duration, Effect, FiberSet, Latch, Result, Schedule } from "effect"

import type { ServerStatus } from "../../valkey/driver/ClusterSurvey.ts"
import { causeOf, withGreeting } from "../../valkey/driver/readGreeting.ts"
import { ValkeyCommandFailed } from "../../valkey/driver/ValkeyClient.ts"
import { askSentinel, askServer, countListeners } from "./ask.ts"
import { type Connections, listenForSentinels } from "./connections.ts"
import {
  claimIn,
  membersIn,
  neighboursOf,
  peersOf,
  senderOf,
  serversOf,
  withUnlistedListeners
} from "./core/members.ts"
import type { Claim, SentinelStatus, Survey, Surveyed } from "./Survey.ts"

/** How long one member may take, so that one which hangs leaves time for those that are found later. */
const answerMillis = 2500

/** Each Sentinel greets once in this time. */
const helloMillis = 2300

/**
 * Asks all members within `timeout`. Fails only if none is known: no configured address can be read, and none ever
 * could.
 */
export type TakeSurvey = (timeout: Duration.Duration, isThorough: boolean) => Effect.Effect<Survey, ValkeyCommandFailed>

/** Each survey begins with the members of the last, so it goes on while the configured addresses are down. */
export const makeSurvey = (connections: Connections): TakeSurvey => {
  const modes = new Map<string, string>()
  let last: Survey = { servers: [], sentinels: [] }
  return Effect.fnUntraced(function* (timeout, isThorough) {
    const search = yield* makeSearch(connections, timeout, isThorough)
    const failures: Array<ValkeyCommandFailed> = []
    const enter = Effect.fnUntraced(function* (address: string) {
      const mode = modes.get(address) ?? (yield* search.inTime(address, connections.modeAt(address)))
      const detail = "it is a server of a Cluster, whose backend.kind is valkey"
      if (mode === "cluster")
        return yield* new ValkeyCommandFailed({ address, command: "INFO", isRefusal: true, detail })
      modes.set(address, mode)
      return mode === "sentinel" ? search.visitSentinel(address) : search.visitServer(address)
    })
    for (const { address } of last.sentinels) search.visitSentinel(address)
    for (const { address } of last.servers) search.visitServer(address)
    yield* Effect.forEach(
      connections.options.nodes,
      (address) => enter(address).pipe(Effect.catch((failure) => Effect.sync(() => failures.push(failure)))),
      { concurrency: "unbounded" }
    )
    const { asked, greeted, refusals } = yield* search.finish
    const known = [...last.servers, ...last.sentinels].map(({ address }) => address)
    const survey = membersIn(asked, [...known, ...greeted])
    const [failure] = [...failures, ...refusals]
    if (survey.servers.length + survey.sentinels.length === 0 && failure !== undefined) return yield* failure
    last = survey
    return survey
  }, Effect.scoped)
}

/** Visits each address as soon as an answer names it. */
const makeSearch = Effect.fnUntraced(function* (
  { options, toSentinel, toServer }: Connections,
  timeout: Duration.Duration,
  isThorough: boolean
) {
  const { atMost, done, inTime, refusals, visitor } = yield* makeVisits(timeout)
  const servers = new Map<string, Surveyed<ServerStatus>>()
  const sentinels = new Map<string, Surveyed<SentinelStatus>>()
  const greeted = new Set<string>()
  const hasSentinel = Latch.makeUnsafe()
  let unheard: Survey["unheard"]

  const onHello = (message: string) => {
    const sender = senderOf(message)
    if (sender === undefined) return
    greeted.add(sender)
    visitSentinel(sender)
  }

  /** A server does not know its Sentinels, but they greet each other through it. */
  const listenAt = Effect.fnUntraced(function* (address: string, answer: ServerStatus) {
    if ((yield* countListeners(toServer, address, answer)) === 0) return
    unheard ??= "silent"
    if ((yield* listenForSentinels(options, address, onHello)).includes("NOPERM")) unheard = "denied"
  })

  const visitServer: (address: string) => void = visitor(
    servers,
    (address) => askServer(toServer, address, isThorough),
    Effect.fnUntraced(function* (answer, address) {
      for (const neighbour of neighboursOf(answer)) visitServer(neighbour)
      // A Sentinel that is known already has a head start.
      const listen = Effect.delay(listenAt(address, answer), sentinels.size > 0 ? 100 : 0)
      yield* Effect.timeoutOption(Effect.raceFirst(hasSentinel.await, listen), yield* atMost(helloMillis))
    })
  )

  const visitSentinel: (address: string) => void = visitor(
    sentinels,
    (address) => askSentinel(toSentinel, address, isThorough),
    (answer) => {
      for (const server of serversOf(answer)) visitServer(server)
      for (const peer of peersOf(answer)) visitSentinel(peer)
      return hasSentinel.open
    }
  )

  const findUnlisted = Effect.flatMap(atMost(helloMillis), (millis) => {
    const found = withUnlistedListeners({
      servers: [...servers.values()],
      sentinels: [...sentinels.values()]
    })
    return listenForClaims(options, found, millis, onHello)
  })

  const finish = Effect.map(Effect.all([done, findUnlisted, done]), ([, claims]) => {
    const asked: Survey = {
      servers: [...servers.values()],
      sentinels: [...sentinels.values()],
      ...(claims.length > 0 && { claims }),
      ...(sentinels.size === 0 && unheard !== undefined && { unheard })
    }
    return { asked, greeted, refusals }
  })
  return { finish, inTime, visitSentinel, visitServer }
})

/** Listens at these servers for so many ms, and returns the groups that the Sentinels name there. */
const listenForClaims = Effect.fnUntraced(function* (
  options: Connections["options"],
  addresses: ReadonlyArray<string>,
  millis: number,
  onHello: (message: string) => void
) {
  const claims = new Map<string, Claim>()
  const listenAt = (address: string) =>
    listenForSentinels(options, address, (hello) => {
      const claim = claimIn(hello, address)
      if (claim !== undefined) claims.set(`${address} ${claim.group}`, claim)
      onHello(hello)
    }).pipe(
      // A Sentinel that reconfigures the server closes all connections to it.
      Effect.repeat({ schedule: Schedule.spaced(100), until: (why) => why.includes("NOPERM") }),
      Effect.timeoutOption(millis)
    )
  yield* Effect.forEach(addresses, listenAt, { concurrency: "unbounded" })
  return [...claims.values()]
})

/** Asks each address once and in the background, all under one deadline. */
const makeVisits = Effect.fnUntraced(function* (timeout: Duration.Duration) {
  const deadline = (yield* monotonicMillis) + Duration.toMillis(timeout)
  const atMost = (millis: number) => Effect.map(monotonicMillis, (now) => Math.min(millis, deadline - now))
  const visits = yield* FiberSet.make()
  const start = yield* FiberSet.runtime(visits)()
  const refusals: Array<ValkeyCommandFailed> = []

  const inTime = Effect.fnUntraced(function* <A>(address: string, ask: Effect.Effect<A, ValkeyCommandFailed>) {
    return yield* Effect.timeoutOrElse(ask.pipe(Effect.catch(withGreeting)), {
      duration: yield* atMost(answerMillis),
      orElse: () =>
        Effect.fail(new ValkeyCommandFailed({ address, command: "INFO", isRefusal: false, detail: "timed out" }))
    })
  })

  const visitor =
    <Answer>(
      found: Map<string, Surveyed<Answer>>,
      ask: (address: string) => Effect.Effect<Answer, ValkeyCommandFailed>,
      goOn: (answer: Answer, address: string) => Effect.Effect<unknown>
    ) =>
    (address: string): void => {
      if (found.has(address)) return
      found.set(address, { address, aliases: [] })
      start(
        Effect.flatMap(Effect.result(inTime(address, ask(address))), (result) => {
          if (Result.isSuccess(result)) {
            found.set(address, { address, aliases: [], answer: result.success })
            return goOn(result.success, address)
          }
          const { failure } = result
          found.set(address, {
            address,
            aliases: [],
            failure: { cause: causeOf(failure), detail: failure.detail }
          })
          return Effect.sync(() => refusals.push(failure))
        })
      )
    }

  return { atMost, done: Effect.suspend(() => FiberSet.awaitEmpty(visits)), inTime, refusals, visitor }
})
