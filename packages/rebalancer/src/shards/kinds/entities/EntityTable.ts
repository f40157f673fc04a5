/**
 * The entities of one shard: when each is built, who may use it, and when it closes.
 *
 * An entity is building, then live, then closing, and only then gone. Suppose that ann's entity is closing, and its
 * finalizer saves her balance. A call that built the next entity now would load the balance from before that save. So a
 * key stays in the table until its finalizers have ended, and its calls wait.
 */
import { monotonicMillisOf } from "@coterie/membership"
import { type Alarm, makeAlarm } from "@coterie/membership/internal/alarm"
import { Cause, type Clock, Context, Effect, Exit, Latch, Metric, Scope } from "effect"

import { type NoAnswer, notMine } from "../../calls/Attempt.ts"
import { switchAccount } from "../../calls/computeTime.ts"
import { type Abort, effectHandler, type Handler, type HandlerRun } from "../../calls/handlers.ts"
import { HeldKey } from "../../calls/HeldKey.ts"
import { describeThrown } from "../../calls/values.ts"
import type { ShardQuestion } from "../../model/ShardQuestion.ts"
import { asAnnotated } from "../messageCodec.ts"

export interface Entity<Handlers> {
  readonly key: string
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
  /** Held while it is built and while its finalizers run, because a call to its own key would wait for that. */
  readonly held: { readonly name: string; readonly key: string; isHeld: boolean }
}

/** Starts a handler at a live entity. */
export type Start<Handlers> = (entity: Entity<Handlers>, asked: ShardQuestion<unknown>, run: HandlerRun) => Abort

interface Waiter<Handlers> {
  readonly asked: ShardQuestion<unknown>
  readonly run: HandlerRun
  readonly start: (entity: Entity<Handlers>) => void
  readonly refuse: (reply: NoAnswer) => void
}

export interface EntityTableOptions<Handlers> {
  readonly build: (key: string) => Effect.Effect<Handlers, unknown, Scope.Scope>
  readonly services: Context.Context<never>
  readonly clock: Clock.Clock
  readonly idleMillis: number
  /** Ends the calls that wait for a key's turn. */
  readonly refuseQueued: (key: string, reply: NoAnswer) => void
}

const entitiesGauge = Metric.gauge("shards_entities", { description: "Entities that are live in this process" })

/** After so many entities, timers and sockets get their turn. */
const closesPerTurn = 200

/** The timer of idle entities rings at most this often. */
const sweepMillisMin = 50

const stillBuilding: NoAnswer = { _tag: "Retry", code: "starting", detail: "its entity was still being built" }
const stillClosing: NoAnswer = { _tag: "Retry", code: "starting", detail: "its previous entity was still closing" }

export class EntityTable<Handlers> {
  readonly #options: EntityTableOptions<Handlers>
  readonly #entities = new Map<string, Entity<Handlers>>()
  /** The live entities without users, the one that has been idle longest first. */
  readonly #idle = new Set<Entity<Handlers>>()
  readonly #sweep: Alarm
  readonly #isEmpty = Latch.makeUnsafe(true)
  #isSweepSet = false
  #isClosed = false
  #gauge: Metric.Gauge<number> | undefined

  constructor(options: EntityTableOptions<Handlers>) {
    this.#options = options
    this.#sweep = makeAlarm(options.clock, (nowMillis) => this.#closeIdle(nowMillis))
  }

  /** A handler that calls `start` as soon as the key has a live entity. */
  handler(start: Start<Handlers>): Handler {
    return (asked, run) => {
      const entity = this.#entities.get(asked.key)
      return entity !== undefined && this.#takesCalls(entity)
        ? start(entity, asked, run)
        : this.#wait(start, asked, run)
    }
  }

  /** Keeps the entity's scope open until `release`. */
  use(entity: Entity<Handlers>): void {
    if (entity.users++ === 0) this.#idle.delete(entity)
  }

  release(entity: Entity<Handlers>): void {
    if (--entity.users > 0) return
    if (entity.state === "closing") return this.#finalize(entity)
    entity.idleSinceMillis = monotonicMillisOf(this.#options.clock)
    this.#idle.add(entity)
    if (!this.#isSweepSet) this.#sweepAt(entity.idleSinceMillis + this.#options.idleMillis)
  }

  /** The entity takes no more calls, and closes when its handlers have ended. */
  close(entity: Entity<Handlers>): void {
    if (entity.state === "closing") return
    if (entity.state === "live") this.#gauge?.modifyUnsafe(-1, this.#options.services)
    entity.state = "closing"
    this.use(entity)
    for (const stop of entity.stoppable ?? []) stop()
    this.release(entity)
  }

  /** Closes all entities, and returns when their finalizers have ended. */
  readonly closeAll: Effect.Effect<void> = Effect.gen({ self: this }, function* () {
    this.#isClosed = true
    let count = 0
    for (const entity of this.#entities.values()) {
      for (const waiter of entity.waiting ?? []) waiter.refuse(notMine)
      this.close(entity)
      if (++count % closesPerTurn === 0) yield* Effect.yieldNow
    }
    this.#sweep.clear()
    yield* this.#isEmpty.await
  })

  #takesCalls(entity: Entity<Handlers>): boolean {
    return entity.state === "live" && !this.#isClosed
  }

  #wait(start: Start<Handlers>, asked: ShardQuestion<unknown>, run: HandlerRun): Abort {
    if (this.#isClosed) {
      run.end(notMine)
      return () => undefined
    }
    const { key } = asked
    const isWaiting = (): boolean => {
      alarm.clear()
      return this.#entities.get(key)?.waiting?.delete(waiter) === true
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
    const alarm = makeAlarm(run.clock, () =>
      refuse(this.#entities.get(key)?.state === "closing" ? stillClosing : stillBuilding)
    )
    alarm.setIn(run.attempt.waitMillis)
    run.onLeaving(() => refuse(notMine))
    const entity = this.#entities.get(key)
    if (entity === undefined) this.#build(waiter, new Set([waiter]))
    else (entity.waiting ??= new Set()).add(waiter)
    return (why) => abort(why)
  }

  /** The build has the trace and the label of the first call, but no caller can abort it. */
  #build({ asked, run }: Waiter<Handlers>, waiting: Set<Waiter<Handlers>>): void {
    const { build, services } = this.#options
    const { key } = asked
    const held = { name: run.attempt.name, key, isHeld: true }
    const entity: Entity<Handlers> = {
      key,
      state: "building",
      handlers: undefined,
      scope: Scope.makeUnsafe(),
      exit: Exit.void,
      users: 1,
      stoppable: undefined,
      waiting,
      idleSinceMillis: 0,
      held
    }
    this.#entities.set(key, entity)
    this.#isEmpty.closeUnsafe()
    this.#gauge ??= Metric.withAttributes(entitiesGauge, { space: held.name })
    const building = Effect.map(
      Scope.provide(
        Effect.suspend(() => build(key)),
        entity.scope
      ),
      (handlers) => {
        entity.handlers = handlers
      }
    )
    const ended = (then: () => void): void => {
      entity.stoppable = undefined
      if (entity.state === "building") then()
      this.release(entity)
    }
    const abort = effectHandler(
      () => building,
      services,
      "entity"
    )(asked, {
      ...run,
      held,
      answer: () => ended(() => this.#open(entity)),
      fail: (thrown) => ended(() => this.#fail(entity, asAnnotated(thrown).value))
    })
    if (entity.state === "building") entity.stoppable = new Set([abort])
  }

  #open(entity: Entity<Handlers>): void {
    entity.state = "live"
    entity.held.isHeld = false
    this.#gauge?.modifyUnsafe(1, this.#options.services)
    // If a handler dies at once, the others go on waiting, for the next entity.
    for (const waiter of entity.waiting ?? []) if (this.#takesCalls(entity)) waiter.start(entity)
    if (entity.waiting?.size === 0) entity.waiting = undefined
  }

  #fail(entity: Entity<Handlers>, thrown: unknown): void {
    const { refuseQueued, services } = this.#options
    const detail = `its entity could not be built: ${describeThrown(thrown)}`
    const reply: NoAnswer = { _tag: "NotRun", code: "shardFailing", detail }
    const waiting = [...(entity.waiting ?? [])]
    entity.exit = Exit.fail(thrown)
    this.close(entity)
    // A call that counts as failed is logged.
    if (waiting.length === 0)
      Effect.runForkWith(services)(Effect.logWarning("an entity could not be built", Cause.fail(thrown)))
    refuseQueued(entity.key, reply)
    for (const waiter of waiting) {
      waiter.run.count(Cause.fail(thrown))
      waiter.refuse(reply)
    }
  }

  #finalize(entity: Entity<Handlers>): void {
    entity.held.isHeld = true
    const finalizers = Scope.closeUnsafe(entity.scope, entity.exit)
    if (finalizers === undefined) return this.#remove(entity)
    const logged = Effect.catchCause(finalizers, (cause) => Effect.logError("a finalizer of an entity failed", cause))
    Effect.runForkWith(Context.add(this.#options.services, HeldKey, entity.held))(logged).addObserver(() =>
      this.#remove(entity)
    )
  }

  #remove({ held, key, waiting }: Entity<Handlers>): void {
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
    for (const entity of this.#idle) {
      const dueMillis = entity.idleSinceMillis + this.#options.idleMillis
      if (dueMillis > nowMillis) return this.#sweepAt(Math.max(dueMillis, nowMillis + sweepMillisMin))
      if (count++ === closesPerTurn) return this.#sweepAt(nowMillis + 1)
      this.close(entity)
    }
    this.#isSweepSet = false
  }
}
