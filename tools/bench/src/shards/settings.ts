/**
 * What the processes of a shards measurement are told, as one JSON argument, and what they say: one JSON line per
 * change.
 */

/** A process of Coterie's shards. */
export interface HostSettings {
  readonly shards: number
  readonly self: string
  /** Ports on loopback by node. */
  readonly ports: Readonly<Record<string, number>>
  /** Where it keeps what must survive a restart. */
  readonly stateFile: string
  /** URL of the store in which the processes meet. Default: they elect among themselves. */
  readonly store?: string | undefined
  /** A directory on tmpfs that stands for its machine in proofs of death. */
  readonly machine: string
}

/** A process of Effect's own cluster. */
export interface RunnerSettings {
  readonly shards: number
  readonly port: number
  /** URL of the PostgreSQL database in which the runners meet. */
  readonly database: string
}

/** What a process says when it changes. */
export interface OwnedShards {
  /** The shards that run in it. */
  readonly owned: ReadonlyArray<number>
  /** Whether it coordinates the others. */
  readonly coordinates?: boolean
}
