/** A primary, two replicas and their witnesses. Replication and the witnesses' answers take no time, but cuts stop them. */
import type { Lease } from "@coterie/election/-/src/stores/LeaseStore.ts"

import type { Network } from "../../Network.ts"
import type { Random } from "../../Random.ts"

/** Who witnesses: three Sentinels, or the lease's primary and two other primaries of a Cluster. */
export type Topology = "sentinel" | "cluster"

/** What a server has in memory. */
export interface Data {
  readonly lease: Lease | undefined
  readonly writtenAt: string | undefined
}

/** The primary according to one witness. Each failover raises `configEpoch`. */
export interface View {
  readonly address: string
  readonly configEpoch: number
}

/** A server without the lease. */
export const empty: Data = { lease: undefined, writtenAt: undefined }

/** The places of the servers. */
export const servers = ["r1", "r2", "r3"]

/** `repl-timeout`: how long a primary counts a silent replica as connected. */
export const replTimeoutMillis = 8000

interface Surroundings {
  readonly now: number
  readonly network: Network
  readonly random: Random
}

/** The servers, and what each witness believes. */
export class Servers {
  readonly topology: Topology
  /** The witnesses that are no servers of the lease. */
  readonly observers: ReadonlyArray<string>
  readonly data = new Map<string, Data>()
  /**
   * The servers that take writes, with their replication ids: a primary that was replaced behind a cut is still among
   * them.
   */
  readonly ids = new Map([["r1", "first"]])
  readonly #world: Surroundings
  readonly #views = new Map<string, View>()
  readonly #primaryOf = new Map([
    ["r2", "r1"],
    ["r3", "r1"]
  ])
  /** When a primary last heard of a replica, by `primary>replica`. */
  readonly #heardAtMillis = new Map<string, number>()
  #latest: View = { address: "r1", configEpoch: 0 }

  constructor(world: Surroundings, topology: Topology) {
    this.#world = world
    this.topology = topology
    this.observers = topology === "sentinel" ? ["w1", "w2", "w3"] : ["w1", "w2"]
    for (const observer of this.observers) this.#views.set(observer, this.#latest)
  }

  /** The server that was promoted last. */
  get primary(): string {
    return this.#latest.address
  }

  /** The witnesses according to a server. */
  witnessesAt(server: string): ReadonlyArray<string> {
    return this.topology === "sentinel" ? this.observers : [server, ...this.observers]
  }

  /** The answers of the witnesses that `asker` reaches. */
  ask(asker: string, witnesses: ReadonlyArray<string>): ReadonlyArray<View> {
    return witnesses
      .filter((witness) => this.#reaches(asker, witness))
      .map(
        (witness) => this.#views.get(witness) ?? { address: this.#primaryOf.get(witness) ?? witness, configEpoch: 0 }
      )
  }

  /** Stores data at a primary, and returns what `WAIT` and `INFO` then show. */
  write(at: string, data: Data): { readonly acknowledged: number; readonly connected: number } {
    const { now } = this.#world
    const linked = servers.filter((one) => this.#primaryOf.get(one) === at && this.#reaches(one, at))
    for (const server of [at, ...linked]) this.data.set(server, data)
    for (const replica of linked) this.#heardAtMillis.set(`${at}>${replica}`, now)
    const connected = servers.filter(
      (one) => now - (this.#heardAtMillis.get(`${at}>${one}`) ?? -Infinity) < replTimeoutMillis
    )
    return { acknowledged: linked.length, connected: connected.length }
  }

  /** Closes the replicas' connections, so that a primary knows at once which of them are cut off. */
  closeConnections(): void {
    this.#heardAtMillis.clear()
  }

  /** Makes a server the primary. One that still takes writes keeps its replication id. Nobody else knows until `gossip`. */
  promote(server: string): void {
    this.#latest = { address: server, configEpoch: this.#latest.configEpoch + 1 }
    this.#primaryOf.delete(server)
    if (!this.ids.has(server)) this.ids.set(server, `promoted ${this.#world.now}`)
  }

  /** Makes a server a replica of the primary. */
  demote(server: string): void {
    this.ids.delete(server)
    this.#primaryOf.set(server, this.primary)
  }

  /** News of the last failover spreads by one step, and replicas catch up. */
  gossip(): void {
    const { random } = this.#world
    const informed = this.observers.filter((one) => this.#views.get(one) === this.#latest)
    const hears = (id: string, sources: ReadonlyArray<string>) =>
      sources.some((source) => this.#reaches(id, source)) && random.chance(0.5)
    for (const observer of this.observers)
      if (!informed.includes(observer) && hears(observer, [this.primary, ...informed]))
        this.#views.set(observer, this.#latest)
    for (const server of servers)
      if (server !== this.primary && this.#primaryOf.get(server) !== this.primary && hears(server, informed))
        this.demote(server)
    for (const server of this.ids.keys()) this.write(server, this.data.get(server) ?? empty)
  }

  #reaches(from: string, to: string): boolean {
    return !this.#world.network.isCut(from, to)
  }
}
