/** Takes the readings, completes them with what other agents know, and has them diagnosed. */
import { type CallFailed, type Member, Membership, monotonicMillis } from "@coterie/membership"
import { makeSteadyCache } from "@coterie/membership/internal/monotonicCache"
import { refuseUnknown } from "@coterie/membership/internal/options"
import { Effect, Hash, Latch } from "effect"

import { hasServer } from "../../core/labels.ts"
import { agentsBeside, withAgents } from "../../engines/core/agentsBeside.ts"
import { chooseReadings, type ChosenReading, lendersFor, type NamedReading } from "../../engines/core/chooseReadings.ts"
import type { EngineHealth, EngineReport, Freshness, PollSource, ReadingQuery } from "../../engines/EngineHealth.ts"
import { groupsByEngine } from "../../engines/groups/groupsReading.ts"
import { gather, livingAgents } from "../../peers/gather.ts"
import { Status } from "../status/Status.ts"
import { mergeReadings, unreachedMembers, withUncheckedMembers } from "./core/mergeReadings.ts"
import { makeJudge, shareAges } from "./makeJudge.ts"
import { OpenEngines } from "./OpenEngines.ts"
import { makeReadChanges } from "./readChanges.ts"
import { readerOf, shareReadings } from "./shareReadings.ts"
import { reportEngineProblems } from "./watchEngines.ts"

/** The other agents, during one inspection. */
interface Peers {
  readonly self: string
  readonly members: ReadonlyArray<Member>
  /** The live agents, without this one. */
  readonly living: ReadonlySet<string>
  readonly ask: (agent: string) => Effect.Effect<ReadonlyArray<NamedReading>, CallFailed>
}

/** How old another agent's reading may be while all is well. */
const restingAgeMillis = 30_000

/** A finding's age counts only across readings that are at most this far apart. */
const gapMillisMax = 60_000

const noPoll: PollSource = { read: () => Effect.succeed({ observations: [], groups: [], gone: [] }), engines: [] }

/** Reports the engines' problems in the status, and answers other agents until the scope closes. */
export const makeEngineHealth = Effect.gen(function* () {
  const { members, self } = yield* Membership
  const { all: engines } = yield* OpenEngines
  const status = yield* Status
  const readers = new Map(
    engines.map(({ name, session }) => [name, readerOf(session, engines.length > 1 ? name : undefined)])
  )
  const shared = yield* shareReadings(readers)
  const readChanges = makeReadChanges(readers, self)
  const newJudge = () => makeJudge(readers, engines, status, members)
  const watched = newJudge()
  const agesOfAll = yield* shareAges(watched.ages)
  const news = Latch.makeUnsafe()
  let poll = noPoll
  let last: { readonly atMillis: number; readonly reports: ReadonlyArray<EngineReport> } | undefined

  const isPlatform = () => [...readers.values()].some(({ readAll }) => readAll !== undefined)
  const polled = (maxAge: Freshness["maxAge"]) =>
    Effect.suspend(() => Effect.map(poll.read({ maxAge }), (view) => groupsByEngine(view, poll.engines)))
  const peersWith = (maxAgeMillis: number, isThorough?: boolean) =>
    Effect.map(members, (all): Peers => ({
      self,
      members: all,
      living: new Set(livingAgents(all).filter((id) => id !== self)),
      ask: (agent) => shared.ask(agent, maxAgeMillis, isThorough)
    }))

  /** Reads every engine, or on a platform the groups on this node. */
  const readEngines = Effect.fnUntraced(function* (pollAge: "now" | "any", peersAgeMillis: number, isThorough?: true) {
    const direct = yield* shared.direct
    const [own, seen] = yield* isPlatform()
      ? Effect.flatMap(Effect.zip(polled("any"), members), ([known, all]) =>
          Effect.zip(readChanges(known, all), Effect.succeed(known))
        )
      : Effect.all([isThorough ? shared.thorough : shared.own, polled(pollAge)], { concurrency: 2 })
    const peers = yield* peersWith(peersAgeMillis, isThorough)
    const withServer = own.length > 0 ? [] : peers.members.filter(hasServer)
    const borrowed = yield* borrow([...lendersFor(own, seen), ...withServer.map(({ id }) => id)], peers)
    const isFirstHand = ({ name, reading }: NamedReading) =>
      readers.get(name)?.readThoroughly !== undefined &&
      own.some((engine) => engine.reading === reading) &&
      unreachedMembers(reading).length === 0
    return yield* Effect.forEach(
      chooseReadings({ self, own, borrowed, seen }),
      (one) => Effect.map(complete(one, peers, direct), (whole) => ({ ...whole, isFirstHand: isFirstHand(one) })),
      { concurrency: "unbounded" }
    )
  })
  /** Reads any groups of a platform, wherever they are. That happens only on request. */
  const readPlatform = Effect.fnUntraced(function* (query: ReadingQuery) {
    for (const [name, { readAll }] of readers) {
      if (readAll === undefined) continue
      const [reading, [seen]] = yield* Effect.all([readAll(query), polled("now")], { concurrency: 2 })
      // Even a thorough reading borrows a quick one: it only tells whether the member runs.
      return [yield* complete({ name, reading, seen, isOfGroups: false }, yield* peersWith(1000))]
    }
    return []
  })

  /** An inspection that the watch follows. */
  const check = Effect.fnUntraced(function* (pollAge: "now" | "any", peersAgeMillis: number) {
    const atMillis = yield* monotonicMillis
    const reports = yield* watched.judge(yield* readEngines(pollAge, peersAgeMillis))
    // A check that waited for a hung member may end after a later one.
    if (last === undefined || last.atMillis <= atMillis) last = { atMillis, reports }
    yield* news.open
    return reports
  })
  const { get: recent } = yield* makeSteadyCache(check("now", 1000), 0)
  const atRest = check("any", restingAgeMillis)

  let ofPlatform = { ...newJudge(), atMillis: -Infinity }
  const checkPlatform = Effect.gen(function* () {
    const atMillis = yield* monotonicMillis
    ofPlatform = { ...(atMillis - ofPlatform.atMillis > gapMillisMax ? newJudge() : ofPlatform), atMillis }
    const readings = yield* readPlatform({})
    const reports = yield* ofPlatform.judge(readings)
    const dependsOnAge = reports
      .flatMap(({ diagnosis }) => diagnosis.findings)
      .some(({ level, problemAfterMillis }) => level === "note" && problemAfterMillis !== undefined)
    return dependsOnAge ? yield* ofPlatform.judge(readings, yield* agesOfAll) : reports
  })
  const { get: wholePlatform } = yield* makeSteadyCache(checkPlatform, "1 second")

  const inspect = Effect.fnUntraced(function* (query: ReadingQuery = {}) {
    yield* refuseUnknown("inspect", ["groups", "nodes", "maxAge", "isThorough"], query)
    const { groups, isThorough = false, maxAge, nodes } = query
    if (isThorough || (isPlatform() && (groups ?? nodes) !== undefined)) {
      const readings = yield* isPlatform() ? readPlatform(query) : readEngines("now", 0, true)
      // It shows other findings than the watch's inspections do, so it must not begin or end their ages.
      return yield* newJudge().judge(readings, yield* watched.ages)
    }
    if (maxAge === "any") return last?.reports ?? (yield* atRest)
    if (maxAge === "now") return yield* Effect.andThen(shared.forget, check("any", 1000))
    return yield* isPlatform() ? wholePlatform : recent
  })
  const health = {
    poll: (freshness = {}) =>
      Effect.andThen(refuseUnknown("poll", ["maxAge", "isThorough"], freshness), () => poll.read(freshness)),
    inspect,
    expectStop: shared.expectStop,
    setReader: (name, reader) =>
      Effect.sync(() => void readers.set(name, { readThoroughly: readers.get(name)?.readThoroughly, ...reader })),
    setPoll: (source) => Effect.sync(() => void (poll = source))
  } satisfies EngineHealth["Service"]
  yield* reportEngineProblems(health, { atRest, confirm: recent, news })
  return health
})

/** Each agent always asks the same peer, so its readings never go back in time. Different agents choose different peers. */
const borrow = (lenders: ReadonlyArray<string>, { ask, living, self }: Peers) => {
  const [lender] = [...new Set(lenders)]
    .filter((agent) => living.has(agent))
    .toSorted((a, b) => Hash.string(a + self) - Hash.string(b + self))
  return lender === undefined ? Effect.succeed([]) : Effect.orElseSucceed(ask(lender), () => [])
}

/**
 * For each member that is unreachable from here, uses the reading of the agent beside it, unless the member is among
 * `direct`.
 */
const complete = Effect.fnUntraced(function* (
  chosen: ChosenReading,
  { ask, living, members }: Peers,
  direct: ReadonlyArray<string> = []
) {
  const { isOfGroups, label, name, reading, seen } = chosen
  const observed = new Map(seen?.reading.members.map((member) => [member.name, member]))
  const wanted = (isOfGroups ? [] : unreachedMembers(reading)).flatMap((member) => {
    const agent = agentsBeside(member, members, seen).find(({ id }) => living.has(id))?.id
    const isDown = observed.get(member.name)?.silence !== undefined || direct.includes(member.name)
    return agent === undefined || isDown ? [] : [{ member: member.name, agent }]
  })
  const { answers } = yield* gather(new Set(wanted.map(({ agent }) => agent)), ask)
  const theirs = new Map(
    wanted.flatMap(({ agent, member }) => {
      const readings = answers.find((answer) => answer.agent === agent)?.value ?? []
      const same = readings.length === 1 ? readings[0] : readings.find((other) => other.name === name)
      return same === undefined ? [] : [[member, same.reading] as const]
    })
  )
  const running = wanted
    .filter(({ agent, member }) => !theirs.has(member) && seen?.agents.get(member)?.includes(agent) === true)
    .map(({ member }) => member)
  const merged = withUncheckedMembers(mergeReadings(reading, theirs), running)
  return { name, label, reading: withAgents(merged, members, seen) }
})
