/** One process's use of the servers, by the rules of the Redis store. */
import {
  majorityOf,
  type RedisReading,
  witnessesOfNewServer
} from "@coterie/election/-/src/stores/redis/core/redisLease.ts"
import type { LeaseAnswer } from "@coterie/election/-/src/strategies/lease/core/leaseContenderState.ts"

import type { Random } from "../../Random.ts"
import { LeaseRecord, type LeaseRequest } from "../leaseRecord.ts"
import { empty, type Servers, servers } from "./Servers.ts"

/** The store's rules. A run can leave some out, to show what they are for. */
export const redisRules = [
  "confirmWrites",
  "waitOutInherited",
  "tokensByTime",
  // Without it, a write also counts if all replicas have it that the process has seen.
  "alwaysAskWitnesses",
  "nameNewServer",
  "countFailOvers",
  "distrustRelease"
] as const
export type RedisRule = (typeof redisRules)[number]

/** A call as the script gets it. */
export interface ScriptCall extends LeaseRequest {
  /** The primary that the process has found: an address, and with Sentinels `/` and their configuration epoch. */
  readonly primary: string
  /** The server that the process has last read from. */
  readonly server: string | undefined
}

/** The address of a primary that `find` has given. */
export const addressOf = (primary: string): string => primary.slice(0, 2)

/** What a process knows of the servers. */
export class Session {
  readonly #id: string
  readonly #store: Servers
  readonly #without: ReadonlyArray<RedisRule>
  readonly #replicasSeen = new Map<string, number>()
  #named: string | undefined

  constructor(id: string, store: Servers, without: ReadonlyArray<RedisRule>) {
    this.#id = id
    this.#store = store
    this.#without = without
  }

  /** The primary that most Sentinels name, or that any node of a Cluster names. */
  find(random: Random): string | undefined {
    const { observers, topology } = this.#store
    if (topology === "sentinel") return this.#majority(observers)
    const views = this.#store.ask(this.#id, [...servers, ...observers])
    return views.length === 0 ? undefined : random.pick(views).address
  }

  /** Runs the script, and asks the witnesses. Undefined if the call fails. */
  run(
    request: ScriptCall,
    nowMillis: number
  ): { readonly answer: LeaseAnswer; readonly reading: RedisReading } | undefined {
    const { primary } = request
    const at = addressOf(primary)
    const id = this.#store.ids.get(at)
    if (id === undefined) return undefined
    const server = `${id} ${primary}`
    const before = this.#store.data.get(at) ?? empty
    if (before.writtenAt !== server && this.#named !== server && !this.#namesNew(primary)) return undefined
    this.#named = server
    const record = new LeaseRecord()
    record.lease = before.lease
    const answer: LeaseAnswer =
      request.call._tag === "TakeOver" && request.server !== server
        ? { _tag: "Refused" }
        : record.answer(this.#withTime(request, nowMillis), nowMillis)
    if (record.lease === before.lease) return { answer, reading: { ...before, server } }
    const keepsServer = request.call._tag === "Release" && !this.#without.includes("distrustRelease")
    const after = { lease: record.lease, writtenAt: keepsServer ? before.writtenAt : server }
    return this.#confirms(primary, this.#store.write(at, after)) ? { answer, reading: { ...after, server } } : undefined
  }

  #withTime(request: ScriptCall, nowMillis: number): ScriptCall {
    const { call, primary } = request
    if (call._tag !== "TakeOver" || this.#without.includes("tokensByTime")) return request
    // The servers' clocks are up to a second apart.
    const time = Math.floor(nowMillis) + 500 * servers.indexOf(addressOf(primary))
    return { ...request, call: { ...call, epochMin: Math.max(call.epochMin, time) } }
  }

  #namesNew(primary: string): boolean {
    const at = addressOf(primary)
    return (
      this.#without.includes("nameNewServer") ||
      this.#majority(witnessesOfNewServer(this.#store.witnessesAt(at), at)) === primary
    )
  }

  #confirms(primary: string, replicas: ReturnType<Servers["write"]>): boolean {
    if (this.#without.includes("confirmWrites")) return true
    const at = addressOf(primary)
    if (this.#without.includes("alwaysAskWitnesses")) {
      const known = Math.max(this.#replicasSeen.get(at) ?? 0, replicas.connected)
      this.#replicasSeen.set(at, known)
      if (replicas.acknowledged >= Math.max(1, known)) return true
    }
    return this.#majority(this.#store.witnessesAt(at)) === primary
  }

  #majority(witnesses: ReadonlyArray<string>): string | undefined {
    const hasEpoch = this.#store.topology === "sentinel" && !this.#without.includes("countFailOvers")
    const votes = this.#store
      .ask(this.#id, witnesses)
      .map(({ address, configEpoch }) => (hasEpoch ? `${address}/${configEpoch}` : address))
    return majorityOf(votes, witnesses.length)
  }
}
