/** Takes the readings, completes them with what other agents know, and has them diagnosed. */
import type { Finding } from "@coterie/election"
import { findingKey, shellLine } from "@coterie/election/rules"
import { type CallFailed, type Member, Membership, monotonicMillis } from "@coterie/membership"
import { makeSteadyCache } from "@coterie/membership/internal/monotonicCache"
import { refuseUnknown } from "@coterie/membership/internal/options"
import { Effect, Hash, Latch } from "effect"

import { noServer, serverLabel } from "../../core/labels.ts"
import { agentsBeside, withAgents } from "../../engines/core/agentsBeside.ts"
import { chooseReadings, type ChosenReading, lendersFor, type NamedReading } from "../../engines/core/chooseReadings.ts"
import { diagnose } from "../../engines/core/diagnose.ts"
import type {
  EngineHealth,
  EngineReader,
  EngineReport,
  GroupsSource,
  ReadingScope,
  SourcedReading
} from "../../engines/EngineHealth.ts"
import { gather, livingAgents } from "../../peers/gather.ts"
import { Status } from "../status/Status.ts"
import { mergeReadings, unreachedMembers, withUncheckedMembers } from "./core/mergeReadings.ts"
import { type OpenEngine, OpenEngines } from "./OpenEngines.ts"
import { makeReadChanges } from "./readChanges.ts"
import { type Ages, shareAges } from "./shareAges.ts"
import { readerOf, shareReadings } from "./shareReadings.ts"
import { reportEngineProblems } from "./watchEngines.ts"

/** The other agents, during one check. */
interface Peers {
  readonly self: string
  readonly members: ReadonlyArray<Member>
  /** The live agents, without this one. */
  readonly living: ReadonlySet<string>
  readonly ask: (agent: string) => Effect.Effect<ReadonlyArray<NamedReading>, CallFailed>
}

const peersOf = (self: string, members: Peers["members"], ask: Peers["ask"]): Peers => ({
  self,
  members,
  living: new Set(livingAgents(members).filter((id) => id !== self)),
  ask
})

/** How old another agent's reading may be while all is well. */
const restingAgeMillis = 30_000

/** Reports the engines' problems in the status, and answers other agents until the scope closes. */
export const makeEngineHealth = Effect.gen(function* () {
  const { members, self } = yield* Membership
  const { all: engines } = yield* OpenEngines
  const readers = readersOf(engines)
  const shared = yield* shareReadings(readers)
  const { ages, judge } = makeJudge(readers, engines, yield* Status, members)
  const readChanges = makeReadChanges(readers, self)
  const news = Latch.makeUnsafe()
  let groups: GroupsSource = { fresh: Effect.succeed([]), known: Effect.succeed([]) }
  let last: { readonly atMillis: number; readonly reports: ReadonlyArray<EngineReport> } | undefined
  const platform = yield* onPlatform({ readers, engines, groups: () => groups.fresh, ask: shared.ask, ages })

  const read = Effect.fnUntraced(function* (view: keyof GroupsSource, maxAgeMillis: number, isThorough?: boolean) {
    const direct = yield* shared.direct
    const [own, seen] = yield* platform() === undefined
      ? Effect.all([isThorough === true ? shared.thorough : shared.own, groups[view]], { concurrency: 2 })
      : Effect.flatMap(Effect.zip(groups.known, members), ([known, all]) =>
          Effect.zip(readChanges(known, all), Effect.succeed(known))
        )
    const peers = peersOf(self, yield* members, (agent) => shared.ask(agent, maxAgeMillis, isThorough))
    const all = peers.members
    const withServer =
      own.length > 0 ? [] : all.filter(({ metadata }) => (metadata[serverLabel] ?? noServer) !== noServer)
    const borrowed = yield* borrow([...lendersFor(own, seen), ...withServer.map(({ id }) => id)], peers)
    const chosen = chooseReadings({ self, own, borrowed, seen })
    const isFirstHand = ({ name, reading }: NamedReading) =>
      readers.get(name)?.readThoroughly !== undefined &&
      own.some((engine) => engine.reading === reading) &&
      unreachedMembers(reading).length === 0
    return yield* Effect.forEach(
      chosen,
      (one) => Effect.map(complete(one, peers, direct), (whole) => ({ ...whole, isFirstHand: isFirstHand(one) })),
      { concurrency: "unbounded" }
    )
  })
  const check = Effect.fnUntraced(function* (view: keyof GroupsSource, maxAgeMillis: number) {
    const atMillis = yield* monotonicMillis
    const reports = yield* judge(yield* read(view, maxAgeMillis))
    // A check that waited for a hung member may end after a later one.
    if (last === undefined || last.atMillis <= atMillis) last = { atMillis, reports }
    yield* news.open
    return reports
  })
  const { get: fresh } = yield* makeSteadyCache(check("fresh", 1000), 0)
  const atRest = check("known", restingAgeMillis)
  const about = (scope: ReadingScope): Effect.Effect<ReadonlyArray<SourcedReading>> =>
    platform()?.about(scope) ?? (scope.isThorough === true ? read("fresh", 0, true) : fresh)
  const health = {
    fresh: Effect.suspend(() => platform()?.fresh ?? fresh),
    thorough: Effect.suspend(() => about({ isThorough: true })),
    about: (scope) =>
      Effect.andThen(refuseUnknown("about", ["groups", "nodes", "isThorough"], scope), () => about(scope)),
    latest: Effect.suspend(() => (last === undefined ? atRest : Effect.succeed(last.reports))),
    recheck: Effect.andThen(shared.forget, check("known", 1000)),
    forget: shared.expectStop,
    setReader: (name, reader) =>
      Effect.sync(() => void readers.set(name, { readThoroughly: readers.get(name)?.readThoroughly, ...reader })),
    setGroups: (source) => Effect.sync(() => void (groups = source))
  } satisfies EngineHealth["Service"]
  yield* reportEngineProblems(health, { atRest, confirm: fresh, news })
  return health
})

/** A finding's age counts only across readings that are at most this far apart. */
const gapMillisMax = 60_000

interface PlatformParts {
  readonly readers: ReadonlyMap<string, EngineReader>
  readonly groups: () => GroupsSource["fresh"]
  readonly ask: (agent: string, maxAgeMillis: number, isThorough?: boolean) => ReturnType<Peers["ask"]>
  readonly engines: ReadonlyArray<OpenEngine>
  /** What this agent's background checks have counted. */
  readonly ages: Effect.Effect<Ages>
}

/**
 * Returns a function that gives the readings of all groups, or undefined unless the agent is part of a platform. These
 * are taken only on request.
 */
const onPlatform = Effect.fnUntraced(function* (parts: PlatformParts) {
  const { members, self } = yield* Membership
  const reader = () => [...parts.readers].find(([, { readAll }]) => readAll !== undefined)
  const about = Effect.fnUntraced(function* (scope: ReadingScope) {
    const [name = "", { readAll } = {}] = reader() ?? []
    if (readAll === undefined) return []
    const [reading, [seen]] = yield* Effect.all([readAll(scope), parts.groups()], { concurrency: 2 })
    // Even a thorough reading borrows a quick one: it only tells whether the member runs.
    const peers = peersOf(self, yield* members, (agent) => parts.ask(agent, 1000))
    return [yield* complete({ name, reading, seen, isOfGroups: false }, peers)]
  })
  const status = yield* Status
  const agesOfAll = yield* shareAges(parts.ages)
  let { judge } = makeJudge(parts.readers, parts.engines, status, members)
  let judgedAtMillis = -Infinity
  const check = Effect.gen(function* () {
    const nowMillis = yield* monotonicMillis
    if (nowMillis - judgedAtMillis > gapMillisMax)
      judge = makeJudge(parts.readers, parts.engines, status, members).judge
    judgedAtMillis = nowMillis
    const readings = yield* about({})
    const reports = yield* judge(readings)
    const dependsOnAge = reports
      .flatMap(({ diagnosis }) => diagnosis.findings)
      .some(({ level, problemAfterMillis }) => level === "note" && problemAfterMillis !== undefined)
    return dependsOnAge ? yield* judge(readings, yield* agesOfAll) : reports
  })
  const { get: fresh } = yield* makeSteadyCache(check, "1 second")
  return () => reader() && { fresh, about }
})

const readersOf = (engines: ReadonlyArray<OpenEngine>) =>
  new Map(
    engines.map((engine) => [engine.name, readerOf(engine.session, engines.length > 1 ? engine.name : undefined)])
  )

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

const keyOf = (engine: string, finding: Finding) => engine + findingKey(finding)

/**
 * `replace` adds no member to an engine that takes members out by itself. Fixed members, and those that `replicas`
 * replaces, have no such command.
 */
const ifGone = (engine: OpenEngine | undefined) => (member: string) => {
  if (engine?.session().removal !== undefined) return shellLine(["coterie", "decommission", member, "--dead"])
  return engine?.canChangeMembers === true && !engine.isHosted()
    ? shellLine(["coterie", "replace", member, "--with", "NEW", "--host", "HOST", "--dead"])
    : undefined
}

/** Remembers since when each finding has lasted, so that a state that should pass becomes a problem. */
const makeJudge = (
  readers: ReadonlyMap<string, EngineReader>,
  engines: ReadonlyArray<OpenEngine>,
  status: Status["Service"],
  members: Effect.Effect<ReadonlyArray<Member>>
) => {
  let sinceMillis: ReadonlyMap<string, number> = new Map()
  const ages = Effect.map(monotonicMillis, (nowMillis): Ages =>
    Array.from(sinceMillis, ([key, millis]) => [key, nowMillis - millis])
  )
  const judge = Effect.fnUntraced(function* (readings: ReadonlyArray<SourcedReading>, told: Ages = []) {
    const retired = yield* status.retiredMembers
    const mutedCodes = yield* status.mutedCodes
    const living = (yield* members).flatMap(({ id, state }) => (state === "alive" ? id : []))
    const nowMillis = yield* monotonicMillis
    const longest = new Map(told.toSorted(([, one], [, other]) => one - other))
    const since = (key: string) => Math.min(sinceMillis.get(key) ?? nowMillis, nowMillis - (longest.get(key) ?? 0))
    const reports = readings.map(({ isFirstHand, label, name, reading }): EngineReport => {
      const diagnosis = diagnose(reading, {
        ageOf: (finding) => nowMillis - since(keyOf(name, finding)),
        muted: mutedCodes,
        retired,
        living,
        rearrange: readers.get(name)?.rearrange,
        ifGone: ifGone(engines.find((engine) => engine.name === name)),
        isHosted: engines.some((engine) => engine.name === name && engine.isHosted())
      })
      return { name, label, reading, diagnosis, isFirstHand }
    })
    // A finding that is muted, or explained by another, grows older too.
    const keys = reports.flatMap(({ diagnosis: { findings, muted }, name, reading }) =>
      [...findings, ...muted, ...reading.findings].map((finding) => keyOf(name, finding))
    )
    sinceMillis = new Map(keys.map((key) => [key, since(key)]))
    return reports
  })
  return { ages, judge }
}
