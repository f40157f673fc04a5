/**
 * The port through which an engine offers its primaries for placement. The engine judges and fails over; the feature
 * `primaries` decides when.
 */
import type { ChangeOutcome, EngineMember } from "@coterie/election"
import type { Duration, Effect, Scope } from "effect"

import type { EngineUnavailable, NotThere } from "../api/problems.ts"
import type { ClusterServices, PeerNetwork } from "../peers/PeerNetwork.ts"
import type { EngineHealth } from "./EngineHealth.ts"
import type { EngineSession } from "./EngineSession.ts"
import type { HandOverFailed } from "./HandOver.ts"

/** A primary and its replicas, as one reading shows them. */
export interface PrimaryGroup {
  readonly name: string
  readonly term: number | undefined
  readonly primary: EngineMember | undefined
  /** `unfit` says why a replica cannot take over now, in a sentence that begins with its name. */
  readonly replicas: ReadonlyArray<EngineMember & { readonly unfit?: string | undefined }>
  /** Returns the best replica to take over from a primary that must stop. */
  successor(): string | undefined
  /**
   * Fails if the failover would be refused, and changes nothing. Returns a sentence for each thing that it could not
   * check.
   */
  check(to: string): Effect.Effect<ReadonlyArray<string>, HandOverFailed>
  /** Promotes the replica and reads the engine again. Returns the new primary, with a `note` for the operator. */
  failOver(
    to: string,
    options: { readonly acceptsUnchecked: boolean }
  ): Effect.Effect<{ leader: string; term: number | undefined; note: string | undefined }, HandOverFailed>
}

/** A failover that would place the primaries better. */
export interface WantedFailover {
  readonly group: PrimaryGroup
  readonly to: string
  readonly reason: string
  /** The command that starts it by hand. */
  readonly command: string
  /** Why the agents must not start it, whatever their mode and cooldown. */
  readonly veto: string | undefined
  /** Why it cannot start now. This runs only when the failover is otherwise due, so it may send requests. */
  readonly obstacle: Effect.Effect<string | undefined>
}

/** A wanted failover, and what it is waiting for. */
export type PendingFailover = WantedFailover & { readonly waitsFor: string | undefined }

/** One reading of the primaries. */
export interface PrimariesReading {
  readonly groups: ReadonlyArray<PrimaryGroup>
  /** Finds the group that an operator means. */
  groupNamed(name: string): Effect.Effect<PrimaryGroup, NotThere>
  /** The wanted failovers, in their order. */
  readonly wanted: Effect.Effect<ReadonlyArray<WantedFailover>>
  /** Says why each primary is where it is, by the name of its group. */
  explain(pending: ReadonlyArray<PendingFailover>): Effect.Effect<ReadonlyMap<string, ReadonlyArray<string>>>
}

/** The primaries of an engine that promotes replicas. */
export interface EnginePrimaries {
  /** Reads all servers now. */
  readonly fresh: Effect.Effect<PrimariesReading, EngineUnavailable>
  /**
   * A reading that is at most 1 s old, for reports. Default: `fresh` for a group's leader, and `latest` for
   * explanations.
   */
  readonly recent?: Effect.Effect<PrimariesReading, EngineUnavailable>
  /** The last reading. The engine renews it within seconds of a failover. */
  latest(): PrimariesReading
  /**
   * The engine picks the successor by its own priorities. Placement is then only a preference: every failure backs off,
   * and none is a problem.
   */
  readonly choosesSuccessor?: boolean
  /** How long the servers need to learn of a failover. An operator's request is retried for this long. */
  readonly settleTime?: Duration.Input
  /** Keeps placement from promoting a server that is about to stop. */
  passOver?(server: string): Effect.Effect<void>
  /**
   * For an engine whose failovers must not meet other work, such as a move of slots. Runs `send` only if there is none,
   * and holds such work back until `to` has taken over or given up.
   */
  exclusively?(to: string, send: Effect.Effect<ChangeOutcome>): Effect.Effect<ChangeOutcome, HandOverFailed>
}

/** A change of primary between two readings, whoever caused it. */
export interface SeenFailover {
  readonly group: string
  readonly from: string | undefined
  readonly to: string
  readonly term: number | undefined
  readonly fromTerm: number | undefined
  /** Recognizes another agent's record of it, in an engine whose groups change their names and terms without a failover. */
  readonly isSameAs?: (other: { readonly to?: string; readonly term?: number }) => boolean
}

/** What the agent gives to an engine that offers its primaries. */
export interface PrimariesHost {
  /** The session with the newest credentials. */
  readonly session: () => EngineSession
  /** The section `primaries` as of the last reload. */
  readonly settings: () => {
    readonly mode: "advise" | "act"
    readonly cooldown: Duration.Duration
    readonly preferredZone?: string | undefined
  }
  /** The members that have left for good. */
  readonly retired: Effect.Effect<ReadonlyArray<string>>
  /** Adds failovers to the history and the events, and restarts the cooldown. */
  readonly record: (failovers: ReadonlyArray<SeenFailover>) => Effect.Effect<void>
}

/** How a kind of engine offers its primaries. */
export interface PrimariesOffer {
  /** What the engine calls a group, such as "shard". */
  readonly noun: string
  /** Watches the primaries until the scope closes. Returns `undefined` if this agent cannot place them. */
  readonly open: (
    host: PrimariesHost
  ) => Effect.Effect<EnginePrimaries | undefined, never, ClusterServices | EngineHealth | PeerNetwork | Scope.Scope>
}
