/** The database at which simulated processes meet. It can be copied, restored and emptied. */
import type { Lease } from "@coterie/election/-/src/stores/LeaseStore.ts"
import type { RedisReading } from "@coterie/election/-/src/stores/redis/core/redisLease.ts"
import type { LeaseAnswer } from "@coterie/election/-/src/strategies/lease/core/leaseContenderState.ts"

import { LeaseRecord, type LeaseRequest } from "../election/leaseRecord.ts"

/** A process of another cluster, with a database of its own. It can reach every member. */
export const staging = "staging"

/** All that a database holds. */
export interface Backup {
  readonly lease: Lease | undefined
  /** The run of the server at which the lease was last taken or renewed. */
  readonly writtenAt?: string | undefined
  /** The highest term that a coordinator has drawn. */
  readonly term: number
}

/** What a new database holds. */
export const emptyBackup: Backup = { lease: undefined, term: 0 }

/** One database. */
export class Database {
  readonly record = new LeaseRecord()
  /** Nodes that cannot reach it. */
  readonly cutOff = new Set<string>()
  /** Nodes whose calls and answers take seconds, nodes whose connections it refuses, and nodes whose writes it refuses. */
  readonly slow = new Set<string>()
  readonly refused = new Set<string>()
  readonly readOnly = new Set<string>()
  #term = 0
  #restores = 0
  #writtenAt: string | undefined

  /** What Redis would add to an answer. Each restore begins a new run of the server. */
  get reading(): RedisReading {
    return { lease: this.record.lease, server: `run ${this.#restores}`, writtenAt: this.#writtenAt }
  }

  /** Does a call. */
  answer(request: LeaseRequest): LeaseAnswer {
    const { lease, server } = this.reading
    const answer = this.record.answer(request, 0)
    if (this.record.lease !== lease && request.call._tag !== "Release") this.#writtenAt = server
    return answer
  }

  backUp(): Backup {
    return { lease: this.record.lease, writtenAt: this.#writtenAt, term: this.#term }
  }

  restore({ lease, term, writtenAt }: Backup): void {
    this.record.lease = lease
    this.#writtenAt = writtenAt
    this.#term = term
    this.#restores++
  }

  /** The next term above `floor`; undefined unless the caller holds the lease. */
  drawTerm(holder: string, floor: number): number | undefined {
    if (this.record.lease?.holder !== holder) return undefined
    this.#term = Math.max(this.#term, floor) + 1
    return this.#term
  }
}
