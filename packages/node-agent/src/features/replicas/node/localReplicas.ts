/** Watches the replicas on this node, and reports them. It also tells the engine's drivers which groups they have. */
import { monotonicMillis } from "@coterie/membership"
import { Deferred, Duration, Effect, Latch, Random, Result, type Scope, Semaphore, Struct } from "effect"

import type { ReplicaFailure } from "../../../hosting/replicaFailure.ts"
import type { OpenEngine } from "../../../runtime/engines/OpenEngines.ts"
import type { Groups } from "../../groups/Groups.ts"
import type { Settings } from "../config.ts"
import { isBarred } from "../model/core/lifecycle/mayServe.ts"
import { isSame, keyOf, type Named } from "../model/core/Named.ts"
import type { NodeReport, ReportReply, ReportRequest } from "../model/nodeCalls.ts"
import type { Records } from "../model/records.ts"
import type { ClientCas } from "../tenants/ClientCas.ts"
import type { CheckedHost, HostFailure, Listed } from "./checkedHost.ts"
import { roundedDisk, roundedSize, type SteadyLoad, steadyLoad, steadyMemory } from "./core/steadyReadings.ts"
import type { EndedGroups } from "./EndedGroups.ts"
import { keepSettings, type KeptSettings } from "./keepSettings.ts"
import { makeViews } from "./localViews.ts"
import type { MarkStore } from "./MarkStore.ts"
import { makeOwnRecords } from "./ownRecords.ts"
import type { ReplicaStore } from "./ReplicaStore.ts"
import { watchHangs } from "./watchHangs.ts"
import { type Symptoms, watchSymptoms } from "./watchSymptoms.ts"

/** What the parts of a node share. */
export interface LocalNode {
  readonly host: CheckedHost
  readonly store: ReplicaStore
  readonly ended: EndedGroups
  readonly marks: MarkStore
  readonly cas: ClientCas
  readonly engine: OpenEngine
  readonly observe: Groups["Service"]["observe"]
  readonly settings: Settings
}

export interface LocalReplicas extends PollSignal {
  /** Asks the host now. */
  readonly list: Effect.Effect<Listed, ReplicaFailure>
  /** Its latest list, without the copies that wait for a commit. */
  readonly last: () => Listed
  readonly symptoms: Symptoms
  /** All that the node knows of its replicas now. It asks nobody. */
  readonly observed: () => ReadonlyArray<NodeReport["replicas"][number] & Listed[number]>
  /** Whether the group's status showed an alarm at the last poll. */
  readonly hasAlarm: (group: string) => boolean
  readonly planStart: KeptSettings["planStart"]
  restartHung(replica: Named): Effect.Effect<void, ReplicaFailure>
  noteStart(replica: Named): Effect.Effect<void>
  /** The node reports it as a problem of its host, until a call with undefined. */
  readonly noteStopFailure: (problem: string | undefined) => void
  /** Reads the replica now, and says whether clients must stay away from it. */
  isBarredNow(replica: Named): Effect.Effect<boolean>
  readonly reportBackups: (summary: NodeReport["backups"]) => void
  report(request: ReportRequest): Effect.Effect<ReportReply>
}

/** A replica that has not joined this long after its start is started again, unless it is still opening its data. */
const startMillis = 20_000

/** Less than the timeout of the call, so that a node with a hanging host still reports its intents. */
const refreshTimeout = "3 seconds"

/**
 * Polls until the scope closes. An agent that accepts no orders keeps no records, because no coordinator could correct
 * them.
 */
export const watchLocalReplicas = Effect.fnUntraced(function* (node: LocalNode, keepsRecords: boolean) {
  const { host, store, settings } = node
  const listing = makeListing(node)
  const views = makeViews(node)
  const records = yield* makeOwnRecords({ store, listing, views, keepsRecords })
  const { follow, hangs, kept, observed, startedAt, symptoms } = yield* makeObservations(node, listing.last, views)
  let cpu: Result.Result<number | undefined, ReplicaFailure> = Result.succeed(undefined)
  const polled = yield* Deferred.make<void>()
  const { announce, ...signal } = makePollSignal(() => settings().interval)
  const poll = Effect.gen(function* () {
    yield* Effect.ignore(listing.list)
    yield* Effect.andThen(follow, records.followViews)
    // The host may have stopped an unreachable replica since it made its list, and only a new list says why.
    if (listing.last().some((one) => one.isRunning && views.of(one) === undefined)) yield* Effect.ignore(listing.list)
    cpu = yield* Effect.result(host.cpu)
    yield* Effect.andThen(Deferred.succeed(polled, undefined), announce)
    if (listing.problem() === undefined) yield* kept.follow(listing.last())
    yield* Effect.sleep(settings().interval)
  })
  yield* Effect.forkScoped(Effect.forever(poll))

  const readAgain = (group: string) => Effect.all([listing.refresh, views.read(group), records.followViews])
  const versionOf = yield* makeVersions
  const report = Effect.fnUntraced(function* ({ assign = [], known, refresh, token }: ReportRequest) {
    const fenced = yield* Effect.result(records.assign(assign, token))
    const hang = symptoms.disk().isHung ? "its disk has not completed a write for 30 s" : undefined
    const again = refresh === undefined || hang !== undefined ? Effect.void : readAgain(refresh)
    yield* Effect.ignore(Effect.timeout(Effect.andThen(Deferred.await(polled), again), refreshTimeout))
    expireStarts(startedAt, openingVoters(store.records(), views), yield* monotonicMillis)
    const current: NodeReport = {
      copies: [],
      ...(host.canResume && { held: [] }),
      ...store.records(),
      records: records.reported(),
      replicas: observed(),
      ...listing.aboutHost(),
      problem: problemOf(fenced) ?? listing.problem() ?? hang ?? problemOf(cpu),
      diskFailure: (Result.isSuccess(fenced) ? listing.diskFailure() : undefined) ?? hang
    }
    const version = versionOf(current)
    const isKnown = known?.run === version.run && known.sequence === version.sequence
    return { version, cpu: Result.getOrUndefined(cpu), report: isKnown ? undefined : current }
  })
  return {
    ...Struct.pick(listing, ["last", "list", "noteStopFailure", "reportBackups"]),
    observed,
    symptoms,
    hasAlarm: views.hasAlarm,
    ...signal,
    restartHung: hangs.restart,
    planStart: kept.planStart,
    noteStart: (replica) => Effect.map(monotonicMillis, (now) => void startedAt.set(keyOf(replica), now)),
    isBarredNow: records.isBarredNow,
    report
  } satisfies LocalReplicas
})

/** Joins what the host, the engine and the watches say about each replica. */
const makeObservations = Effect.fnUntraced(function* (
  node: LocalNode,
  listed: () => Listed,
  views: ReturnType<typeof makeViews>
) {
  const kept = keepSettings(node)
  const symptoms = yield* watchSymptoms(node, listed)
  const hangs = watchHangs(node, listed, (replica) => views.of(replica) !== undefined)
  const startedAt = new Map<string, number>()
  let loads = new Map<string, SteadyLoad>()
  let memory = new Map<string, number | undefined>()
  const observe = (replica: Listed[number]) => ({
    ...replica,
    ...hangs.reported(replica),
    ...(replica.spec && symptoms.of(replica)),
    isStarting: startedAt.has(keyOf(replica)),
    settings: kept.reported(replica),
    load: loads.get(keyOf(replica))?.reported,
    sizeBytes: roundedSize(replica.sizeBytes),
    databaseBytes: roundedSize(replica.databaseBytes),
    memoryBytes: memory.get(keyOf(replica)),
    view: replica.isRunning ? views.of(replica) : undefined
  })
  const observed = () => listed().map(observe)
  const follow = Effect.gen(function* () {
    loads = loadsAfter(loads, listed())
    memory = new Map(listed().map((one) => [keyOf(one), steadyMemory(memory.get(keyOf(one)), one.memoryBytes)]))
    yield* Effect.andThen(views.follow(listed()), hangs.poll)
    for (const one of observed()) if (one.spec && one.view && one.view.leader === undefined) yield* symptoms.watch(one)
  })
  return { follow, hangs, kept, observed, startedAt, symptoms }
})

/** Returns a function that counts the changes of the report. */
const makeVersions = Effect.map(Random.nextInt, (run) => {
  let sequence = 0
  let lastText = ""
  return (report: NodeReport) => {
    const text = JSON.stringify(report)
    if (text !== lastText) sequence += 1
    lastText = text
    return { run, sequence }
  }
})

const expireStarts = (startedAt: Map<string, number>, opening: ReadonlyArray<string>, now: number): void => {
  for (const key of opening) if (startedAt.has(key)) startedAt.set(key, now)
  for (const [key, at] of startedAt) if (now - at > startMillis) startedAt.delete(key)
}

/** A new voter's time to join begins once it responds. Otherwise it could be stopped just as it joins. */
const openingVoters = ({ intents }: Records, views: ReturnType<typeof makeViews>): ReadonlyArray<string> =>
  intents.filter((intent) => intent.stage === "voter" && views.of(intent) === undefined).map(keyOf)

const loadsAfter = (before: ReadonlyMap<string, SteadyLoad>, listed: Listed) =>
  new Map(
    listed.flatMap(({ load, ...replica }) => {
      const key = keyOf(replica)
      return load === undefined ? [] : [[key, steadyLoad(before.get(key), load)] as const]
    })
  )

const failureOf = <E>(result: Result.Result<unknown, E>) => (Result.isFailure(result) ? result.failure : undefined)

const problemOf = (result: Result.Result<unknown, ReplicaFailure>) => failureOf(result)?.message

/** The host's latest list. Calls overlap, so a result counts only if no later call has returned. */
const makeListing = ({ engine, host, store }: LocalNode) => {
  let last: Listed = []
  let problem: string | undefined = "list() has not returned yet"
  let asked = 0
  let answered = 0
  let disk: NodeReport["disk"]
  let diskFailure: HostFailure | undefined
  let stopFailure: string | undefined
  let programs: NodeReport["programs"]
  let backups: NodeReport["backups"]
  const visible = () => {
    const { copies = [] } = store.records()
    return last.filter((one) => !copies.some(isSame(one)))
  }
  const tellDrivers = () => engine.setLocalGroups(localGroups(visible(), store.records()))
  const list = Effect.gen(function* () {
    const ticket = (asked += 1)
    const result = yield* Effect.result(host.list)
    // Read with each list, so that the disk never lags behind the replicas that are on it.
    const space = yield* Effect.result(host.disk)
    if (host.canFound) programs = yield* Effect.orElseSucceed(host.programs, () => programs)
    if (ticket > answered) {
      ;[answered, problem, last] = [ticket, problemOf(result), Result.getOrElse(result, () => last)]
      diskFailure = failureOf(space)
      disk = Result.isSuccess(space) ? space.success && roundedDisk(space.success) : disk
      tellDrivers()
    }
    return yield* Effect.fromResult(result)
  })
  const turn = Semaphore.makeUnsafe(1)
  return {
    list,
    /** Ends once a list that was asked for after this call has returned. Steps of many groups at once share one. */
    refresh: Effect.suspend(() => {
      const earlier = asked
      return turn.withPermit(Effect.suspend(() => (answered > earlier ? Effect.void : Effect.asVoid(list))))
    }),
    tellDrivers,
    last: visible,
    noteStopFailure: (why: string | undefined) => void (stopFailure = why),
    problem: () => stopFailure ?? problem ?? diskFailure?.failure.message,
    diskFailure: () => ((stopFailure ?? problem) === undefined ? diskFailure?.thrown : undefined),
    aboutHost: () => ({ disk, programs, backups }),
    reportBackups: (summary: NodeReport["backups"]) => void (backups = summary)
  }
}

/**
 * The drivers read a group through one running replica. A learner is left out until it votes: etcd's refuses most
 * requests. A replica that is quarantined or on its way out is used only if the node has no other.
 */
const localGroups = (replicas: Listed, { intents, records = [] }: Records) => {
  const learners = new Set(intents.filter(({ stage }) => stage !== "voter").map(keyOf))
  const lastResort = new Set(
    records.filter((one) => isBarred(one) || one.identity?.discarded.includes(one.name) === true).map(keyOf)
  )
  const usable = replicas
    .filter((replica) => replica.isRunning && !learners.has(keyOf(replica)))
    .toSorted((one, other) => Number(lastResort.has(keyOf(other))) - Number(lastResort.has(keyOf(one))))
  return [...new Map(usable.map(({ group, url }) => [group, { name: group, url }])).values()]
}

interface PollSignal {
  /**
   * Waits for the next poll. A host or a replica that hangs must not stop all work, so it waits little more than an
   * interval.
   */
  readonly nextPoll: Effect.Effect<unknown>
  /** Runs the work after each `nextPoll`, until the scope closes. Work that is slow skips polls, and delays no other. */
  readonly afterEachPoll: (work: Effect.Effect<unknown>) => Effect.Effect<unknown, never, Scope.Scope>
}

/** Lets the parts of a node run after each poll of its replicas, so that they need no timers of their own. */
export const makePollSignal = (
  interval: () => Duration.Duration
): PollSignal & { readonly announce: Effect.Effect<unknown> } => {
  const latch = Latch.makeUnsafe()
  const nextPoll = Effect.suspend(() => Effect.timeoutOption(latch.await, Duration.times(interval(), 1.1)))
  return {
    announce: latch.release,
    nextPoll,
    afterEachPoll: (work) => Effect.forkScoped(Effect.forever(Effect.andThen(nextPoll, work)))
  }
}
