/**
 * A process that takes part in the election, runs shards, and coordinates them while it leads: the real cores in a
 * simulated world.
 */
import { planShards } from "@coterie/rebalancer/-/src/planner/core/planShards.ts"
import {
  coordinatorDeadlineMillis,
  mayResign,
  startCoordinator,
  stepCoordinator
} from "@coterie/rebalancer/-/src/shards/coordinator/core/coordinator.ts"
import type {
  CoordinatorEffect,
  CoordinatorEvent,
  CoordinatorState,
  ShardTiming
} from "@coterie/rebalancer/-/src/shards/coordinator/core/coordinatorState.ts"
import type { Answer, Ask, Renewal } from "@coterie/rebalancer/-/src/shards/core/messages.ts"
import { hostDeadlineMillis, startHost, stepHost } from "@coterie/rebalancer/-/src/shards/host/core/host.ts"
import type {
  HostEffect,
  HostEvent,
  HostState,
  StopReason
} from "@coterie/rebalancer/-/src/shards/host/core/hostState.ts"

import type { Contender } from "../election/Contender.ts"
import type { SimulatedTiming } from "../election/run.ts"
import type { NodeContext } from "../World.ts"
import { type BrokenRule, misread } from "./brokenRules.ts"
import { NodeCopies } from "./copies/NodeCopies.ts"
import type { StateWorld } from "./copies/StateWorld.ts"
import type { Database } from "./Database.ts"
import { electAt, electByVotes, type ElectionMessage, type ElectionOwner, type ShardElection } from "./elections.ts"

/** What the nodes send each other. */
export type ShardMessage =
  | { readonly _tag: "Election"; readonly message: ElectionMessage }
  | { readonly _tag: "Renewal"; readonly renewal: Renewal }
  | { readonly _tag: "Answer"; readonly answer: Answer }
  | { readonly _tag: "Ask"; readonly ask: Ask }

/** What a node reports to whoever watches the simulation. */
export type ShardNews =
  | { readonly _tag: "Started"; readonly shard: number; readonly token: number }
  | { readonly _tag: "Stopped"; readonly shard: number; readonly token: number; readonly reason: StopReason }
  | { readonly _tag: "Coordinates"; readonly term: number }

/** What nodes are made of. */
export interface ShardNodeOptions {
  readonly election: SimulatedTiming
  /** Where the lease is kept; undefined where the processes vote. */
  readonly database: Database | undefined
  readonly isRedis: boolean
  /** Whether the process acts like one with a shorter `ttl`: it reports that, and settles too soon. */
  readonly isHasty: boolean
  readonly failOverMillis: number
  readonly timing: ShardTiming
  readonly shards: number
  readonly handOverMillis: number
  readonly drift: number
  /** How long the finalizers of a shard take this time, in ms. */
  readonly finalizerMillis: () => number
  /** How long a coordinator stands still between deciding and checking, and between checking and sending, in ms. */
  readonly stallMillis: () => number
  /** How long it takes a coordinator to learn that it no longer leads, in ms. */
  readonly noticeMillis: () => number
  /** What the work of every shard does soon after its start; undefined where nobody is told. */
  readonly work: "running" | "failing" | undefined
  /** A rule that is left out, to see what it is for. */
  readonly broken: BrokenRule | undefined
  /** Where shards have state: the users' data. */
  readonly data: StateWorld | undefined
  readonly report: (run: string, news: ShardNews) => void
}

/** One process. */
export class ShardNode implements Contender<ShardMessage> {
  readonly run: string
  readonly host: HostState
  /** Undefined where shards have no state. */
  readonly copies: NodeCopies | undefined
  readonly #context: NodeContext<ShardMessage>
  readonly #options: ShardNodeOptions
  readonly #election: ShardElection
  #coordinator: CoordinatorState | undefined
  /** Whether the lead was lost since the coordinator began: then its memory is worth nothing to the next one. */
  #hasLost = false
  /** The latest leadership, and the latest term that this process has coordinated with. */
  #won = { token: 0, atMillis: 0, vacancyMillis: 0 }
  #term = 0
  /** The token of the leadership in which that term was drawn. */
  #coordinatesUnder = 0
  /** What to do at timers that are not the election's, by their names. */
  readonly #later = new Map<string, (nowMillis: number) => void>()
  #timers = 0
  #hostTickMillis = Number.POSITIVE_INFINITY

  constructor(context: NodeContext<ShardMessage>, nowMillis: number, options: ShardNodeOptions) {
    this.#context = context
    this.#options = options
    this.run = `${context.id}${Math.floor(context.random.next() * 1e6)}`
    const { broken, database, isHasty, isRedis } = options
    const owner: ElectionOwner = {
      context: { ...context, send: (to, message) => context.send(to, { _tag: "Election", message }) },
      timing: options.election,
      after: (millis, action) =>
        this.#after(millis, (now) => {
          action(now)
          this.#followLeader(now)
        }),
      changed: (leads) => (leads ? this.#after(0, (now) => this.#lead(now)) : this.#stopCoordinating())
    }
    this.#election =
      database === undefined
        ? electByVotes(owner, nowMillis)
        : electAt(owner, nowMillis, { database, broken, isHasty, isRedis })
    this.host = startHost(
      {
        space: { name: "rooms", shards: options.shards },
        run: this.run,
        capacity: 1,
        handOverMillis: options.handOverMillis,
        intervalMillis: options.timing.intervalMillis,
        drift: options.drift,
        obeysOnlyLeader: database !== undefined && broken !== "onlyLeader",
        tellsUptime: true,
        zone: options.data?.zoneOf(context.id)
      },
      nowMillis
    )
    this.copies =
      options.data &&
      new NodeCopies(options.data, {
        id: context.id,
        timing: options.timing,
        drift: options.drift,
        broken,
        after: (millis, action) => this.#after(millis, action),
        announce: (copies, now) => this.#stepHost({ _tag: "CopiesChanged", copies }, now)
      })
    this.copies?.start(nowMillis)
  }

  get token(): number {
    return this.#election.contender.token
  }

  /** Whether this process coordinates. */
  get coordinates(): boolean {
    return this.#coordinator !== undefined
  }

  /** Whether this process can stop and leave no shard without an owner. */
  get mayStop(): boolean {
    const { letGo, shards } = this.host
    return shards.size + letGo.size === 0 && (this.#coordinator === undefined || mayResign(this.#coordinator))
  }

  leadsUntil(): number | undefined {
    return this.#election.contender.leadsUntil()
  }

  stepDown(nowMillis: number, to: string | undefined): void {
    this.#election.contender.stepDown(nowMillis, to)
  }

  /** Has the shards of this host moved away, or no longer. */
  drain(nowMillis: number, draining: boolean): void {
    this.#stepHost({ _tag: "Drain", draining }, nowMillis)
  }

  receive(nowMillis: number, from: string, message: ShardMessage): void {
    switch (message._tag) {
      case "Election":
        this.#election.receive(nowMillis, from, message.message)
        return this.#followLeader(nowMillis)
      case "Renewal":
        return this.#stepCoordinator({ _tag: "Renewed", from, renewal: message.renewal }, nowMillis)
      case "Answer":
        return this.#stepHost(
          { _tag: "Answered", answer: misread(message.answer, this.host, this.#options.broken) },
          nowMillis
        )
      case "Ask":
        return this.#stepHost({ _tag: "Asked", from, ask: message.ask }, nowMillis)
    }
  }

  timer(nowMillis: number, name: string): void {
    const action = this.#later.get(name)
    if (action === undefined) {
      this.#election.contender.timer(nowMillis, name)
      return this.#followLeader(nowMillis)
    }
    this.#later.delete(name)
    action(nowMillis)
  }

  #after(millis: number, action: (nowMillis: number) => void): void {
    const name = `shards ${this.#timers++}`
    this.#later.set(name, action)
    this.#context.after(millis, name)
  }

  #followLeader(nowMillis: number): void {
    const node = this.#election.leader(nowMillis, this.host.coordinator)
    if (node !== this.host.coordinator) this.#stepHost({ _tag: "LeaderKnown", node }, nowMillis)
  }

  #lead(nowMillis: number): void {
    this.#won = { token: this.token, atMillis: nowMillis, vacancyMillis: this.#election.vacancyMillis() }
    this.#drawTerm(this.#term, nowMillis + this.#election.overlapMillis(nowMillis), nowMillis)
  }

  /** Coordinates with a term above `floor`, but not before a forgotten coordinator has ceased to lead. */
  #drawTerm(floor: number, soleAtMillis: number, nowMillis: number): void {
    const { token } = this.#won
    if (!this.#leads(nowMillis, token)) return
    const term = this.#election.drawTerm(floor)
    const later = (millis: number, action: (nowMillis: number) => void) =>
      this.#after(millis, (now) => {
        if (this.#leads(now, token)) action(now)
      })
    if (term === undefined) return later(50, (now) => this.#drawTerm(floor, soleAtMillis, now))
    if (term === 1 || nowMillis >= soleAtMillis || this.#options.broken === "overlap")
      return this.#coordinate(term, nowMillis)
    later(soleAtMillis - nowMillis, (now) => this.#coordinate(term, now))
  }

  #coordinate(term: number, nowMillis: number): void {
    this.#term = term
    this.#coordinatesUnder = this.token
    this.#options.report(this.run, { _tag: "Coordinates", term })
    if (this.#coordinator !== undefined && !this.#hasLost)
      return this.#stepCoordinator({ _tag: "TermRose", term }, nowMillis)
    this.#hasLost = false
    const { broken, timing } = this.#options
    const earlierMillis = term !== 1 && broken !== "takeOver" ? timing.waitMillis : 0
    const id = broken === "sameTerm" ? {} : { id: `${this.run} ${nowMillis}` }
    this.#coordinator = startCoordinator(
      { ...id, term, timing, earlierMillis, vacancyMillis: this.#won.vacancyMillis },
      nowMillis
    )
    const members = this.#context.members.map((node) => ({ node, isAlive: true }))
    this.#stepCoordinator({ _tag: "Members", members }, nowMillis)
    this.#tickCoordinator(this.#coordinator)
  }

  #outranked(term: number, nowMillis: number): void {
    if (this.#options.broken === "higherTerm" || !this.#leads(nowMillis, this.#coordinatesUnder)) return
    this.#coordinator = undefined
    this.#won.vacancyMillis = 0
    this.#drawTerm(term, this.#won.atMillis + this.#options.failOverMillis, nowMillis)
  }

  /** The coordinator's fiber is interrupted a moment after the lead was lost. */
  #stopCoordinating(): void {
    const coordinator = this.#coordinator
    this.#hasLost = true
    this.#after(this.#options.noticeMillis(), () => {
      if (this.#coordinator === coordinator) this.#coordinator = undefined
    })
  }

  #tickCoordinator(coordinator: CoordinatorState): void {
    this.#after(this.#options.timing.intervalMillis / 4, (now) => {
      if (this.#coordinator !== coordinator) return
      if (now >= coordinatorDeadlineMillis(coordinator)) this.#stepCoordinator({ _tag: "Tick" }, now)
      this.#tickCoordinator(coordinator)
    })
  }

  #leads(nowMillis: number, token: number): boolean {
    const until = this.#election.contender.leadsUntil()
    return this.#election.contender.token === token && until !== undefined && nowMillis < until
  }

  #stepCoordinator(event: CoordinatorEvent, nowMillis: number): void {
    const coordinator = this.#coordinator
    if (coordinator === undefined) return
    const token = this.#coordinatesUnder
    const origin = event._tag === "Renewed" ? event.from : this.#context.id
    for (const effect of stepCoordinator(coordinator, event, nowMillis)) {
      if (effect._tag === "Plan") {
        const plan = planShards(effect.snapshot, { maxMoves: Number.POSITIVE_INFINITY })
        this.#stepCoordinator({ _tag: "Planned", space: effect.space, plan }, nowMillis)
      } else if (effect._tag === "Record") {
        this.#stepCoordinator({ _tag: "Recorded" }, nowMillis)
      } else if (effect._tag === "Outranked") {
        this.#outranked(effect.term, nowMillis)
      } else if (effect._tag === "Answer" || effect._tag === "Ask") {
        this.#whileLeading(token, nowMillis, (now) => this.#send(origin, effect, now))
      }
    }
  }

  /**
   * As the shell does: what is decided is sent only if this process leads after the decision. It may stand still before
   * and after it looks.
   */
  #whileLeading(token: number, nowMillis: number, send: (nowMillis: number) => void): void {
    const { broken, stallMillis } = this.#options
    this.#afterStall(stallMillis(), nowMillis, (now) => {
      if (broken === "check" || this.#leads(now, token)) this.#afterStall(stallMillis(), now, send)
    })
  }

  #afterStall(millis: number, nowMillis: number, action: (nowMillis: number) => void): void {
    if (millis === 0) action(nowMillis)
    else this.#after(millis, action)
  }

  #send(
    origin: string,
    effect: Extract<CoordinatorEffect, { readonly _tag: "Answer" | "Ask" }>,
    nowMillis: number
  ): void {
    if (effect._tag === "Ask") this.#context.send(effect.to, { _tag: "Ask", ask: effect.ask })
    else this.#answer(origin, effect.answer, nowMillis)
  }

  /** A process cannot call itself: the coordinator serves its own host directly. */
  #answer(to: string, answer: Answer, nowMillis: number): void {
    if (answer.run === this.run) this.#stepHost({ _tag: "Answered", answer }, nowMillis)
    else this.#context.send(to, { _tag: "Answer", answer })
  }

  #stepHost(event: HostEvent, nowMillis: number): void {
    for (const effect of stepHost(this.host, event, nowMillis)) this.#serve(effect, nowMillis)
    if (event._tag === "Answered") this.copies?.assign(this.host.roles, nowMillis)
    const deadline = hostDeadlineMillis(this.host)
    if (deadline >= this.#hostTickMillis) return
    this.#hostTickMillis = deadline
    // A little late, as timers are: never a moment too early.
    this.#after(Math.max(0, deadline - nowMillis) + 0.01, (now) => {
      this.#hostTickMillis = Number.POSITIVE_INFINITY
      this.#stepHost({ _tag: "Tick" }, now)
    })
  }

  #serve(effect: HostEffect, nowMillis: number): void {
    switch (effect._tag) {
      case "Renew": {
        const { renewal, to } = effect
        if (to === this.#context.id && this.#coordinator !== undefined)
          return this.#stepCoordinator({ _tag: "Renewed", from: to, renewal }, nowMillis)
        return this.#context.send(to, { _tag: "Renewal", renewal })
      }
      case "Start": {
        const { report, work } = this.#options
        report(this.run, { ...effect, _tag: "Started" })
        if (work !== undefined) this.#after(20, (now) => this.#stepHost({ ...effect, _tag: "WorkChanged", work }, now))
        return this.copies?.own(effect.shard, effect.token, nowMillis)
      }
      case "Stop": {
        const { shard, token } = effect
        this.#options.report(this.run, { ...effect, _tag: "Stopped" })
        this.copies?.interrupt(shard)
        return this.#after(this.#options.finalizerMillis(), (now) => {
          this.copies?.release(shard, now)
          this.#stepHost({ _tag: "WorkEnded", shard, token }, now)
        })
      }
      case "Refused":
      case "Dropped":
    }
  }
}
