/**
 * `LeaseElection` over a primary and a replica that forget as Redis does: by fail-overs that lose writes, restarts from a snapshot or empty,
 * and `FLUSHALL`. The contenders run the rules of the Redis store.
 */
import type { Lease, LeaseAnswer } from "@coterie/election/core/leaseContenderState"
import {
  forgottenLeadsMillis,
  isReplicated,
  type RedisMemory,
  type RedisReading,
  remember
} from "@coterie/election/core/redisLease"

import { bothWays, calm, cutBetween, restart, startAll } from "../faults.ts"
import { type NodeContext, World } from "../World.ts"
import type { Contender } from "./Contender.ts"
import { LeaseRecord } from "./leaseRecord.ts"
import { type ElectionMeasure, measureElection } from "./measure.ts"
import { timing } from "./run.ts"
import { StoreContender, storeId, type StoreMessage } from "./storeContender.ts"

/** The store's rules; a run can leave one out, to show what it is for. */
export const forgetfulRules = [
  "confirmWrites",
  "waitOutVanished",
  "waitOutInherited",
  "tokensByTime"
] as const

/** One run. */
export interface ForgetfulRun {
  readonly seed: number
  readonly without?: (typeof forgetfulRules)[number]
}

type Call = Extract<StoreMessage, { readonly kind: "call" }> & { readonly server?: string | undefined }
type Message =
  | Call
  | (Extract<StoreMessage, { readonly kind: "answer" }> & { readonly reading?: RedisReading })
type Simulated = World<Message, Contender<Message>>

/** What a server has in memory. */
interface Data {
  readonly lease: Lease | undefined
  readonly writtenAt: string | undefined
}

const empty: Data = { lease: undefined, writtenAt: undefined }
const servers = ["r1", "r2"]
const witnesses = "sentinels"
const otherOf = (server: string): string => (server === "r1" ? "r2" : "r1")

/** Both servers, and whom the witnesses name. Replication and the witnesses' answers take no time, but cuts stop them. */
class Servers {
  primary = "r1"
  /** The servers that take writes, with their replication ids: a primary that was replaced behind a cut is still among them. */
  readonly ids = new Map([["r1", "first"]])
  readonly data = new Map<string, Data>()

  /** Does a call. Undefined if its caller gets an error. */
  answer(world: Simulated, [from, at]: readonly [string, string], message: Call, { without }: ForgetfulRun) {
    const server = this.ids.get(at)
    if (server === undefined) return undefined
    const { call } = message
    const record = new LeaseRecord()
    const before = this.data.get(at) ?? empty
    record.lease = before.lease
    // The servers' clocks are a second apart.
    const time = without === "tokensByTime" ? 0 : Math.floor(world.now) + (at === "r1" ? 1000 : 0)
    const answer: LeaseAnswer =
      call._tag === "TakeOver" && message.server !== server
        ? { _tag: "Refused" }
        : record.answer(
            call._tag === "TakeOver"
              ? { ...message, call: { ...call, epochMin: Math.max(call.epochMin, time) } }
              : message,
            world.now
          )
    if (record.lease === before.lease) return { answer, reading: { ...before, server } }
    const after = { lease: record.lease, writtenAt: server }
    const acknowledged = this.write(world, at, after) ? 1 : 0
    const counts =
      isReplicated({ acknowledged, connected: 1, known: 1, hasWitnesses: true }) ||
      (!world.network.isCut(from, witnesses) && this.primary === at)
    return counts || without === "confirmWrites" ? { answer, reading: { ...after, server } } : undefined
  }

  /** Returns whether the replica has it too. */
  write(world: Simulated, at: string, data: Data): boolean {
    const replica = otherOf(at)
    const isLinked = !this.ids.has(replica) && !world.network.isCut(at, replica)
    for (const server of isLinked ? [at, replica] : [at]) this.data.set(server, data)
    return isLinked
  }
}

/** A contender with the store's client in it. */
class Client implements Contender<Message> {
  readonly #contender: StoreContender
  #memory: RedisMemory | undefined
  #nowMillis: number
  /** The server in use, and whether it has answered the last call. */
  #at: string | undefined
  #hasAnswered = false
  readonly #run: ForgetfulRun

  constructor(
    context: NodeContext<Message>,
    nowMillis: number,
    run: ForgetfulRun,
    find: () => string | undefined
  ) {
    this.#nowMillis = nowMillis
    this.#run = run
    const send = (_: string, message: StoreMessage) => {
      if (message.kind !== "call") return
      const { call, holder, id } = message
      if (call._tag === "TakeOver" && this.#waits())
        return context.send(context.id, { kind: "answer", id, holder, answer: { _tag: "Refused" } })
      if (!this.#hasAnswered) this.#at = find()
      this.#hasAnswered = false
      if (this.#at !== undefined) context.send(this.#at, { ...message, server: this.#memory?.reading.server })
    }
    this.#contender = new StoreContender({ ...context, send }, nowMillis, { timing, stopMillisMax: 50 })
  }

  get token(): number {
    return this.#contender.token
  }

  leadsUntil(): number | undefined {
    return this.#contender.leadsUntil()
  }

  receive(nowMillis: number, _from: string, message: Message): void {
    this.#nowMillis = nowMillis
    if (
      message.kind === "answer" &&
      message.reading !== undefined &&
      message.holder === this.#contender.state.holder
    ) {
      this.#hasAnswered = true
      this.#remember(message.reading)
    }
    this.#contender.receive(nowMillis, storeId, message)
  }

  timer(nowMillis: number, name: string): void {
    this.#nowMillis = nowMillis
    this.#contender.timer(nowMillis, name)
  }

  stepDown(nowMillis: number): void {
    this.#nowMillis = nowMillis
    this.#contender.stepDown(nowMillis)
  }

  #waits(): boolean {
    return (
      this.#memory !== undefined && forgottenLeadsMillis(this.#memory, timing.ttlMillis, this.#nowMillis) > 0
    )
  }

  #remember(reading: RedisReading): void {
    const { without } = this.#run
    const before = without === "waitOutVanished" && reading.lease === undefined ? undefined : this.#memory
    const told = without === "waitOutInherited" ? { ...reading, writtenAt: reading.server } : reading
    this.#memory = remember(before, told, this.#nowMillis)
  }
}

const durationMillis = 600_000

/** Runs three contenders through ten minutes of faults. */
export const runForgetful = (run: ForgetfulRun): ElectionMeasure => {
  const store = new Servers()
  const world: Simulated = new World({
    seed: run.seed,
    members: ["a", "b", "c"],
    bystanders: servers,
    link: calm,
    clockSkew: timing.drift,
    start: (context, now): Contender<Message> => {
      const { id } = context
      if (!servers.includes(id))
        return new Client(context, now, run, () =>
          world.network.isCut(id, witnesses) ? undefined : store.primary
        )
      const receive = (_: number, from: string, message: Message) => {
        const answered = message.kind === "call" ? store.answer(world, [from, id], message, run) : undefined
        if (answered !== undefined)
          context.send(from, { kind: "answer", id: message.id, holder: message.holder, ...answered })
      }
      return { token: 0, leadsUntil: () => undefined, stepDown: () => {}, timer: () => {}, receive }
    }
  })
  const result = measureElection(world, { faultAtMillis: 0 }, [])
  for (const server of servers) world.start(server)
  startAll(world, 2000)
  const faults = faultsOf(world, store)
  for (let at = 10_000; at < durationMillis; at += 30_000)
    world.at(at + world.random.between(0, 4000), () => world.random.pick(faults)())
  world.run(durationMillis)
  return result()
}

/** Each is over within 25 s. No process starts just when the lease is missing: it could not know of the old leader, as the manual says. */
const faultsOf = (world: Simulated, store: Servers): ReadonlyArray<() => void> => {
  const { members, random } = world
  const later = (millis: number, action: () => void) => world.at(world.now + millis, action)
  const handOver = () => members.forEach((id) => world.tell(id, (node, now) => node.stepDown(now, undefined)))
  const restartAll = () => members.forEach((id) => restart(world, id, random.between(10, 500)))
  const failOver = (demoteMillis: number) => {
    const old = store.primary
    store.primary = otherOf(old)
    store.ids.set(store.primary, `promoted ${world.now}`)
    later(demoteMillis, () => store.ids.delete(old))
  }
  const reload = (data: Data) => {
    store.ids.set(store.primary, `restarted ${world.now}`)
    store.write(world, store.primary, data)
  }
  /** The lease goes to another holder, and the server then falls back to what it had just after the release. */
  const loseTakeOver = (loss: (kept: Data) => void) => {
    handOver()
    later(60, () => {
      const kept = store.data.get(store.primary) ?? empty
      cutBetween(world, bothWays(["r1"], ["r2"]), 5000)
      later(random.between(500, 3000), () => {
        loss(kept)
        if (random.chance(0.5)) restart(world, random.pick(members), 10)
      })
    })
  }
  return [
    () => void store.write(world, store.primary, empty),
    () => reload(empty),
    () => loseTakeOver(reload),
    () => loseTakeOver(() => failOver(0)),
    () => loseTakeOver(() => [failOver(0), restartAll()]),
    () => {
      const side = [store.primary, random.pick(members)]
      const rest = [...members, ...servers, witnesses].filter((id) => !side.includes(id))
      cutBetween(world, bothWays(side, rest), 20_000)
      const downAfterMillis = random.between(100, 8000)
      later(downAfterMillis, () => failOver(20_000 - downAfterMillis))
    },
    () => world.pause(random.pick(members), random.between(100, 12_000)),
    () => restart(world, random.pick(members), random.between(10, 15_000))
  ]
}
