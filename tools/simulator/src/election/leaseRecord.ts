/**
 * The one lease that a simulated store keeps, with what an observer outside knows of it; compare-and-set as
 * `LeaseStore` promises.
 */
import type { Lease } from "@coterie/election/-/src/stores/LeaseStore.ts"
import {
  type LeaseAnswer,
  type LeaseCall,
  nodeOf,
  proofOf
} from "@coterie/election/-/src/strategies/lease/core/leaseContenderState.ts"

import type { Invariant, LeadingUntil } from "./invariants.ts"

/** A call as it reaches the store. */
export interface LeaseRequest {
  /** The run of a node that calls. */
  readonly holder: string
  readonly ttlMillis: number
  readonly call: LeaseCall
}

/** A lease that survives every crash of its store. */
export class LeaseRecord {
  #lease: Lease | undefined
  /** Real time of the last change. */
  #changedAtMillis = 0
  #broken: string | undefined
  readonly #dead: ReadonlySet<string>

  /** `dead` has the proofs of the holders that have died, whose leases may end early. */
  constructor(dead: ReadonlySet<string> = new Set()) {
    this.#dead = dead
  }

  /** The lease as it is stored. Set it to restore a backup. */
  get lease(): Lease | undefined {
    return this.#lease
  }

  set lease(lease: Lease | undefined) {
    this.#lease = lease
  }

  /** Does a call, whole and at once. */
  answer({ call, holder, ttlMillis }: LeaseRequest, realMillis: number): LeaseAnswer {
    const lease = this.#lease
    switch (call._tag) {
      case "Read":
        return { _tag: "Found", lease }
      case "TakeOver": {
        if (lease?.epoch !== call.from?.epoch || lease?.seq !== call.from?.seq) return { _tag: "Refused" }
        this.#checkExpired(holder, realMillis)
        this.#change({ holder, epoch: call.epochMin, seq: 1, ttlMillis }, realMillis)
        return { _tag: "Taken", epoch: call.epochMin }
      }
      case "Renew":
      case "Release": {
        const named = call._tag === "Release" ? (call.of ?? holder) : holder
        if (lease?.holder !== named || lease.epoch !== call.epoch) return { _tag: "Refused" }
        this.#checkExpired(holder, realMillis)
        const next = call._tag === "Renew" ? holder : undefined
        this.#change({ ...lease, holder: next, seq: lease.seq + 1 }, realMillis)
        return { _tag: "Done" }
      }
    }
  }

  /** A held lease is taken over only after its whole time to live without a change in the store (A-*: observed change). */
  takenOverWhenExpired(): Invariant {
    return () => this.#broken
  }

  /**
   * Whoever leads holds the lease in the store, and leads no longer than its time to live after the last change that
   * the store made.
   */
  leadsByTheLease(): Invariant<LeadingUntil> {
    return (leading) => {
      for (const { id, nodeId, token, untilMillis } of leading) {
        const lease = this.#lease
        if (lease?.holder === undefined || nodeOf(lease.holder) !== nodeId || lease.epoch !== token)
          return `${id} leads with token ${token}, but the lease is ${lease?.holder ?? "nobody"}'s with epoch ${lease?.epoch ?? 0}`
        const late = untilMillis - (this.#changedAtMillis + lease.ttlMillis)
        if (late > 0) return `${id} would lead for ${late.toFixed(1)} ms after its lease`
      }
      return undefined
    }
  }

  #checkExpired(by: string, realMillis: number): void {
    const lease = this.#lease
    if (lease?.holder === undefined || lease.holder === by || this.#dead.has(proofOf(lease.holder) ?? "")) return
    const early = this.#changedAtMillis + lease.ttlMillis - realMillis
    if (early > 0) this.#broken ??= `${by} took the lease of ${lease.holder} ${early.toFixed(1)} ms too early`
  }

  #change(lease: Lease, realMillis: number): void {
    this.#lease = lease
    this.#changedAtMillis = realMillis
  }
}
