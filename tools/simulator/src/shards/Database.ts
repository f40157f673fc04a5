/** The database at which simulated processes meet. It can be copied, restored and emptied. */
import type { Lease } from "@coterie/election/core/leaseContenderState"

import { LeaseRecord } from "../election/leaseRecord.ts"

/** A process of another cluster, with a database of its own. It can reach every member. */
export const staging = "staging"

/** All that a database holds. */
export interface Backup {
  readonly lease: Lease | undefined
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

  backUp(): Backup {
    return { lease: this.record.lease, term: this.#term }
  }

  restore({ lease, term }: Backup): void {
    this.record.lease = lease
    this.#term = term
  }

  /** The next term above `floor`; undefined unless the caller holds the lease. */
  drawTerm(holder: string, floor: number): number | undefined {
    if (this.record.lease?.holder !== holder) return undefined
    this.#term = Math.max(this.#term, floor) + 1
    return this.#term
  }
}
