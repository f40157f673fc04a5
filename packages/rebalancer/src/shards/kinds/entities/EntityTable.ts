/**
 * The entities of one shard: when each is built, who may use it, and when it closes.
 *
 * An entity is building, then live, then closing, and only then gone. Suppose that ann's entity is closing, and its
 * finalizer saves her balance. A call that built the next entity now would load the balance from before that save. So a
 * key stays in the table until its finalizers have ended, and its calls wait.
 */
import { setImmediate } from "node:timers"

import { monotonicMillisOf } from "@coterie/membership"
import { type Alarm, makeAlarm } from "@coterie/membership/internal/alarm"
import { Cause, type Clock, Context, Effect, Exit, Latch, Metric, Scope } from "effect"

import { type NoAnswer, notMine } from "../../calls/Attempt.ts"
import { switchAccount } from "../../calls/computeTime.ts"
import { type Abort, type ForkHandler, type Handler, type HandlerRun } from "../../calls/handlers.ts"
import { HeldKey } from "../../calls/HeldKey.ts"
import { reportDefects } from "../../calls/reportDefects.ts"
import { describeThrown } from "../../calls/values.ts"
import { Link, LinkedList } from "../../core/LinkedList.ts"
import { showKey } from "../../core/showKey.ts"
import type { ShardQuestion } from "../../model/ShardQuestion.ts"
import type { CallCounts } from "./recentCalls.ts"
import type { WarnAboutKey } from "./warnAboutKey.ts"

export interface Entity<Handlers> extends CallCounts {
  readonly key: string
  readonly builtAtMillis: number
  state: "building" | "live" | "closing"
  handlers: Handlers | undefined
  readonly scope: Scope.Closeable
  /** What its finalizers get. */
  exit: Exit.Exit<void, unknown>
  /** The build and the handlers that are running. The scope closes after the last. */
  users: number
  /** How to end those of them that would not end by themselves: the build, and the streams. */
  stoppable: Set<() => void> | undefined
  /** The calls and streams that wait for this entity, or for the next if it is closing. */
  waiting: Set<Waiter<Handlers>> | undefined
  idleSinceMillis: number
  /** Its places among the idle entities of its table and of its process. Set when it is first idle. */
  idle: { readonly inTable: Link<Entity<Handlers>>; readonly inProcess: Link<() => void> } | undefined
  /** What its `alarmAt` last returned. */
  deadlineMillis: number | undefined
  /** Set while its build or its closing takes time. */
  watch: Alarm | undefined
  /** Held while it is built and while its finalizers run, because a call to its own key would wait for that. */
  readonly held: { readonly name: string; readonly key: string; isHeld: boolean }
}

/** Starts a handler at a live entity. */
export type Start<Handlers> = (entity: Entity<Handlers>, asked: ShardQuestion<unknown>, run: HandlerRun) => Abort

type CountWaiting = (asked: ShardQuestion<unknown>, change: 1 | -1) => void

interface Waiter<Handlers> {
  readonly asked: ShardQuestion<unknown>
  readonly run: HandlerRun
  readonly start: (entity: Entity<Handlers>) => void
  readonly refuse: (reply: NoAnswer) => void
}

export interface EntityTableOptions<Handlers> {
  readonly build: (entity: Entity<Handlers>) => Effect.Effect<Handlers, unknown, Scope.Scope>
  readonly services: Context.Context<never>
  readonly fork: ForkHandler
  readonly clock: Clock.Clock
  readonly idleMillis: number
  /** How many entities of all kinds this process may have when this table builds one. */
  readonly limit: number
  readonly warn: WarnAboutKey
  readonly onBuilt: (entity: Entity<Handlers>) => void
  /** Must end the calls that wait for the key's turn, with this reply. */
  readonly onBuildFailed: (key: string, reply: NoAnswer, thrown: unknown) => void
}

/** With its attributes built in: `Metric.withAttributes` makes a context at each update. */
const entitiesGauge = (kind: string) =>
  Metric.gauge("shards_entities", {
    description: "Entities that are live in this process",
    attributes: { space: kind }
  })

/** After so many entities or streams, timers and sockets get their turn. */
const perTurn = 200

/** A build or a closing that takes this long is logged. */
const hangMillis = 10_000

/** The entities of all tables in one process. */
interface Population {
  /** How many are building or live. */
  count: number
  closing: number
  /** How to close each idle one, the one that has been idle longest first. */
  readonly idle: LinkedList<() => void>
}

/** By clock, because each node of a test has its own. */
const populations = new WeakMap<Clock.Clock, Population>()

/** The timer of idle entities rings at most this often. */
const sweepMillisMin = 50

const stillBuilding: NoAnswer = { _tag: "Retry", code: "starting", detail: "its entity was still being built" }
const stillClosing: NoAnswer = { _tag: "Retry", code: "starting", detail: "its previous entity was still closing" }

export class EntityTable<Handlers> {
  /** The entities whose build or closing takes time, and since when. To be read only. */
  readonly watched = new Map<Entity<Handlers>, number>()
  readonly #options: EntityTableOptions<Handlers>
  readonly #entities = new Map<string, Entity<Handlers>>()
  /** The live entities without users, the one that has been idle longest first. */
  readonly #idle = new LinkedList<Entity<Handlers>>()
  readonly #population: Population
  readonly #sweep: Alarm
  readonly #isEmpty = Latch.makeUnsafe(true)
  #isSweepSet = false
  #isClosed = false
  #handOverMillis = hangMillis
  #gauge: Metric.Gauge<number> | undefined

  constructor(options: EntityTableOptions<Handlers>) {
    this.#options = options
    this.#population = populations.get(options.clock) ?? { count: 0, closing: 0, idle: new LinkedList() }
    populations.set(options.clock, this.#population)
    this.#sweep = makeAlarm(options.clock, (nowMillis) => this.#closeIdle(nowMillis))
  }

  get size(): number {
    return this.#entities.size
  }

  /** The key's entity, in any state. */
  get(key: string): Entity<Handlers> | undefined {
    return this.#entities.get(key)
  }

  all(): Iterable<Entity<Handlers>> {
    return this.#entities.values()
  }

  /** A handler that calls `start` as soon as the key has a live entity. */
  handler(start: Start<Handlers>, countWaiting?: CountWaiting): Handler {
    return (asked, run) => {
      const entity = this.#entities.get(asked.key)
      return entity !== undefined && this.#takesCalls(entity)
        ? start(entity, asked, run)
        : this.#wait(start, asked, run, countWaiting)
    }
  }

  /** The reply to a call that has waited in vain, unless its key has a live entity. */
  whyNotLive(key: string): NoAnswer | undefined {
    const state = this.#entities.get(key)?.state
    return state === "live" ? undefined : state === "closing" ? stillClosing : stillBuilding
  }

  /** Keeps the entity's scope open until `release`. */
  use(entity: Entity<Handlers>): void {
    if (entity.users++ > 0 || entity.idle === undefined) return
    this.#idle.delete(entity.idle.inTable)
    this.#population.idle.delete(entity.idle.inProcess)
  }

  release(entity: Entity<Handlers>): void {
    if (--entity.users > 0) return
    if (entity.state === "closing") return this.#finalize(entity)
    entity.idleSinceMillis = monotonicMillisOf(this.#options.clock)
    entity.idle ??= { inTable: new Link(entity), inProcess: new Link(this.close.bind(this, entity)) }
    this.#idle.add(entity.idle.inTable)
    this.#population.idle.add(entity.idle.inProcess)
    if (!this.#isSweepSet) this.#sweepAt(entity.idleSinceMillis + this.#options.idleMillis)
  }

  /** The entity takes no more calls, and closes when its handlers have ended. */
  close(entity: Entity<Handlers>): void {
    if (entity.state === "closing") return
    if (entity.state === "live") this.#gauge?.modifyUnsafe(-1, this.#options.services)
    entity.state = "closing"
    this.#population.count--
    this.#population.closing++
    this.use(entity)
    for (const stop of entity.stoppable ?? []) stop()
    if (entity.users > 1) this.#watch(entity, hangMillis, "an entity cannot close, because a handler has not ended")
    this.release(entity)
  }

  /** Closes all entities, and returns when their finalizers have ended. */
  readonly closeAll: Effect.Effect<void> = Effect.gen({ self: this }, function* () {
    this.#isClosed = true
    let count = 0
    for (const entity of this.#entities.values()) {
      for (const waiter of entity.waiting ?? []) waiter.refuse(notMine)
      this.close(entity)
      if (++count % perTurn === 0) yield* Effect.yieldNow
    }
    this.#sweep.clear()
    yield* this.#isEmpty.await
  })

  #takesCalls(entity: Entity<Handlers>): boolean {
    return entity.state === "live" && !this.#isClosed
  }

  /** Returns whether the process may have another entity, after it has closed those that have been idle longest. */
  #makeRoom(): boolean {
    const population = this.#population
    const { limit } = this.#options
    // Slow finalizers keep their entities in memory.
    if (population.count + population.closing >= 2 * limit) return false
    // A kind with a higher limit may have left the process far above this one, so a call closes only so many.
    const wanted = Math.max(limit - 1, population.count - 1000)
    while (population.count > wanted && population.idle.first !== undefined) population.idle.first()
    return population.count <= wanted
  }

  #watch(entity: Entity<Handlers>, millis: number, message: string): void {
    const { clock, warn } = this.#options
    entity.watch?.clear()
    entity.watch = makeAlarm(clock, () => warn(`${message} after ${millis / 1000} s`, entity.key))
    entity.watch.setIn(millis)
    this.watched.set(entity, monotonicMillisOf(clock))
  }

  #wait(start: Start<Handlers>, asked: ShardQuestion<unknown>, run: HandlerRun, countWaiting?: CountWaiting): Abort {
    const { key } = asked
    if (this.#isClosed || !(this.#entities.has(key) || this.#makeRoom())) {
      const detail = `its owner has ${this.#options.limit} entities, and cannot close one now`
      run.end(this.#isClosed ? notMine : { _tag: "NotRun", code: "overloaded", detail })
      return () => undefined
    }
    countWaiting?.(asked, 1)
    const isWaiting = (): boolean => {
      alarm.clear()
      if (this.#entities.get(key)?.waiting?.delete(waiter) !== true) return false
      countWaiting?.(asked, -1)
      return true
    }
    const refuse = (reply: NoAnswer): void => {
      if (isWaiting()) run.end(reply)
    }
    let abort: Abort = () => refuse(notMine)
    const waiter: Waiter<Handlers> = {
      asked,
      run,
      refuse,
      start: (entity) => {
        if (!run.isMine()) return refuse(notMine)
        isWaiting()
        const previous = switchAccount(run.account)
        abort = start(entity, asked, run)
        switchAccount(previous)
      }
    }
    const alarm = makeAlarm(run.clock, () => refuse(this.whyNotLive(key) ?? stillBuilding))
    alarm.setIn(run.attempt.waitMillis)
    run.onLeaving(() => refuse(notMine))
    const entity = this.#entities.get(key)
    if (entity === undefined) this.#build(waiter, new Set([waiter]))
    else (entity.waiting ??= new Set()).add(waiter)
    return (why) => abort(why)
  }

  /** The build has the trace and the label of the first call, but no caller can abort it. */
  #build({ asked, run }: Waiter<Handlers>, waiting: Set<Waiter<Handlers>>): void {
    const { build, fork } = this.#options
    const { key } = asked
    const held = { name: run.attempt.name, key, isHeld: true }
    const entity: Entity<Handlers> = {
      key,
      builtAtMillis: monotonicMillisOf(run.clock),
      minute: 0,
      calls: 0,
      callsBefore: 0,
      state: "building",
      handlers: undefined,
      scope: Scope.makeUnsafe(),
      exit: Exit.void,
      users: 1,
      stoppable: undefined,
      waiting,
      idleSinceMillis: 0,
      idle: undefined,
      deadlineMillis: undefined,
      watch: undefined,
      held
    }
    this.#entities.set(key, entity)
    this.#population.count++
    this.#handOverMillis = run.handOverMillis
    this.#isEmpty.closeUnsafe()
    this.#gauge ??= entitiesGauge(held.name)
    const building = Effect.map(
      Scope.provide(
        Effect.suspend(() => build(entity)),
        entity.scope
      ),
      (handlers) => {
        entity.handlers = handlers
      }
    )
    const fiber = fork(building, { ...run, held }, "entity")
    fiber.addObserver((exit) => {
      entity.stoppable = undefined
      if (entity.state === "building")
        if (Exit.isSuccess(exit)) this.#open(entity)
        else this.#fail(entity, Cause.squash(exit.cause))
      this.release(entity)
    })
    if (entity.state !== "building") return
    entity.stoppable = new Set([() => fiber.interruptUnsafe()])
    this.#watch(entity, hangMillis, "the build of an entity has not ended")
  }

  #open(entity: Entity<Handlers>): void {
    entity.state = "live"
    entity.held.isHeld = false
    entity.watch?.clear()
    entity.watch = undefined
    this.watched.delete(entity)
    this.#gauge?.modifyUnsafe(1, this.#options.services)
    this.#options.onBuilt(entity)
    this.#startWaiting(entity)
  }

  #startWaiting(entity: Entity<Handlers>): void {
    let count = 0
    for (const waiter of entity.waiting ?? []) {
      // If a handler dies at once, the others go on waiting, for the next entity.
      if (!this.#takesCalls(entity)) return
      if (count++ === perTurn) return void setImmediate(() => this.#startWaiting(entity))
      waiter.start(entity)
    }
    if (entity.waiting?.size === 0) entity.waiting = undefined
  }

  #fail(entity: Entity<Handlers>, thrown: unknown): void {
    const { onBuildFailed, warn } = this.#options
    const detail = `its entity could not be built: ${describeThrown(thrown)}`
    const reply: NoAnswer = { _tag: "NotRun", code: "shardFailing", detail }
    const waiting = [...(entity.waiting ?? [])]
    entity.exit = Exit.fail(thrown)
    this.close(entity)
    // A call that counts as failed is logged.
    if (waiting.length === 0) warn("an entity could not be built", entity.key, Cause.fail(thrown))
    onBuildFailed(entity.key, reply, thrown)
    for (const waiter of waiting) {
      waiter.run.count(Cause.fail(thrown))
      waiter.refuse(reply)
    }
  }

  #finalize(entity: Entity<Handlers>): void {
    entity.idle = undefined
    entity.held.isHeld = true
    const finalizers = Scope.closeUnsafe(entity.scope, entity.exit)
    if (finalizers === undefined) return this.#remove(entity)
    // Early enough to name the key before a stop cuts the finalizers.
    this.#watch(entity, Math.min(hangMillis, this.#handOverMillis / 2), "the finalizers of an entity have not ended")
    const logged = Effect.catchCause(Effect.onError(finalizers, reportDefects), (cause) =>
      Effect.logError("a finalizer of an entity failed", { name: entity.held.name, key: showKey(entity.key) }, cause)
    )
    Effect.runForkWith(Context.add(this.#options.services, HeldKey, entity.held))(logged).addObserver(() =>
      this.#remove(entity)
    )
  }

  #remove(entity: Entity<Handlers>): void {
    const { held, key, waiting, watch } = entity
    this.watched.delete(entity)
    this.#population.closing--
    watch?.clear()
    held.isHeld = false
    const [first] = waiting ?? []
    if (this.#isClosed || first?.run.isMine() === false) for (const waiter of waiting ?? []) waiter.refuse(notMine)
    this.#entities.delete(key)
    if (first !== undefined && waiting?.has(first) === true) this.#build(first, waiting)
    else if (this.#entities.size === 0) this.#isEmpty.openUnsafe()
  }

  #sweepAt(atMillis: number): void {
    this.#isSweepSet = true
    this.#sweep.set(atMillis)
  }

  #closeIdle(nowMillis: number): void {
    let count = 0
    for (let entity = this.#idle.first; entity !== undefined; entity = this.#idle.first) {
      const dueMillis = entity.idleSinceMillis + this.#options.idleMillis
      if (dueMillis > nowMillis) return this.#sweepAt(Math.max(dueMillis, nowMillis + sweepMillisMin))
      if (count++ === perTurn) return this.#sweepAt(nowMillis + 1)
      this.close(entity)
    }
    this.#isSweepSet = false
  }
}
