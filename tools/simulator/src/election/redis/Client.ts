/** `LeaseElection`'s core with the memory of the Redis store. */
import {
  forgottenLeadsMillis,
  type RedisMemory,
  type RedisReading,
  remember
} from "@coterie/election/-/src/stores/redis/core/redisLease.ts"

import type { NodeContext } from "../../World.ts"
import type { Contender } from "../Contender.ts"
import { timing } from "../run.ts"
import { StoreContender, storeId, type StoreMessage } from "../storeContender.ts"
import type { Servers } from "./Servers.ts"
import { addressOf, type RedisRule, type ScriptCall, Session } from "./Session.ts"

/** A call to a server, or its answer. */
export type Message =
  | (Extract<StoreMessage, { readonly kind: "call" }> & ScriptCall & { readonly session: Session })
  | (Extract<StoreMessage, { readonly kind: "answer" }> & { readonly reading?: RedisReading })

/** A contender with the store's client in it. */
export class Client implements Contender<Message> {
  readonly #contender: StoreContender
  #memory: RedisMemory | undefined
  #nowMillis: number
  /** The primary in use, and whether it has answered the last call. */
  #primary: string | undefined
  #hasAnswered = false
  readonly #without: ReadonlyArray<RedisRule>

  constructor(context: NodeContext<Message>, nowMillis: number, store: Servers, without: ReadonlyArray<RedisRule>) {
    this.#nowMillis = nowMillis
    this.#without = without
    const session = new Session(context.id, store, without)
    const send = (_: string, message: StoreMessage) => {
      if (message.kind !== "call") return
      const { call, holder, id } = message
      if (call._tag === "TakeOver" && this.#waits())
        return context.send(context.id, { kind: "answer", id, holder, answer: { _tag: "Refused" } })
      if (!this.#hasAnswered) this.#primary = session.find(context.random)
      this.#hasAnswered = false
      const primary = this.#primary
      const server = this.#memory?.reading.server
      if (primary !== undefined) context.send(addressOf(primary), { ...message, primary, server, session })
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
    if (message.kind === "answer" && message.reading !== undefined && message.holder === this.#contender.state.holder) {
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
    return this.#memory !== undefined && forgottenLeadsMillis(this.#memory, timing.ttlMillis, this.#nowMillis) > 0
  }

  #remember(reading: RedisReading): void {
    const told = this.#without.includes("waitOutInherited") ? { ...reading, writtenAt: reading.server } : reading
    this.#memory = remember(this.#memory, told, this.#nowMillis)
  }
}
