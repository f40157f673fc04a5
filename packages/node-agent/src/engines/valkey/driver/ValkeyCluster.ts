/**
 * What is known of a Valkey or Redis Cluster beyond the ports that it serves: its names, its events, and how to do by
 * hand what was planned.
 */
import type { PlannedMove } from "@coterie/rebalancer/internal/MigrationDispatcher"
import { Context, type Effect, type Stream } from "effect"

import type { ClusterUnreachable } from "./readCluster.ts"
import type { ValkeyEvent } from "./ValkeyEvent.ts"
import type { ValkeyOptions } from "./ValkeyOptions.ts"

/** One server, as the cluster lists it. */
export interface ValkeyServer {
  /** Its node id, which lasts as long as its `nodes.conf`. */
  readonly id: string
  /** Where clients reach it, `host:port`. */
  readonly address: string
  /** A primary that failed is listed as a primary until it returns, also after a replica has taken over. */
  readonly role: "primary" | "replica"
  /** False once the cluster has marked it as failed, and for a replica that has no data yet. */
  readonly isOnline: boolean
}

/** A primary with its replicas: what the planner calls a node. */
export interface ValkeyShard {
  /** The node's id in snapshots and plans; it stays the same over failovers. */
  readonly id: string
  /** Address of its primary; undefined while it has none. */
  readonly primary: string | undefined
  readonly replicas: ReadonlyArray<string>
  /** How many slots it owns. */
  readonly slots: number
  /** The slots that it owns; `first` and `last` are included. `layerValkey` always gives them. */
  readonly ranges?: ReadonlyArray<{ readonly first: number; readonly last: number }>
  /** Its primary and its replicas. `layerValkey` always gives them. */
  readonly servers?: ReadonlyArray<ValkeyServer>
}

/** A cluster whose slots are watched and moved. */
export class ValkeyCluster extends Context.Service<
  ValkeyCluster,
  {
    /** The shards, as the first node that answers sees them. */
    readonly shards: Effect.Effect<ReadonlyArray<ValkeyShard>, ClusterUnreachable>
    /** Why slots cannot be moved now, in one sentence with what to do about it; undefined when they can. */
    readonly obstacle: Effect.Effect<string | undefined>
    /** The lines of a shell script that carries moves out by hand, also on servers that this engine only watches. */
    commands(moves: ReadonlyArray<PlannedMove>): Effect.Effect<ReadonlyArray<string>, ClusterUnreachable>
    /** Addresses of the primaries that counted only keys by slot at the last reading. */
    readonly keysOnly: Effect.Effect<ReadonlyArray<string>>
    /** Addresses of the primaries that were too old to count load by slot at the last reading. */
    readonly nodeLoadsOnly: Effect.Effect<ReadonlyArray<string>>
    /** What happens while slots move, from now on; a reader that is 1000 events behind loses the oldest. */
    readonly events: Stream.Stream<ValkeyEvent>
    /**
     * Replaces the options, and keeps what was measured. New limits apply from the next job on, and new credentials or
     * TLS settings from the next command on. Options that break a rule are a defect.
     */
    reconfigure(options: (typeof ValkeyOptions)["~type.make.in"]): Effect.Effect<void>
  }
>()("@coterie/rebalancer/engine/valkey/ValkeyCluster") {}
