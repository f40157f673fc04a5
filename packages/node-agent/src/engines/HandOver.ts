/** The port by which an engine moves a group's leadership, for `restart` and `leader --transfer`. */
import type { EngineReading, ReplicaGroup } from "@coterie/election"
import { Data, type Effect } from "effect"

import type { Objection } from "./core/mayLead.ts"

/** A change of leader. */
export interface Move {
  /** The fresh reading on which it was decided. */
  readonly reading: EngineReading
  /** A group of that reading, which has a leader. */
  readonly group: ReplicaGroup
  /** A member whose replica is current and can lead. An engine that chooses for itself ignores it. */
  readonly to: string
  /** The operator has given `--accept-unchecked`, so `check` and `run` need not refuse over what they cannot read. */
  readonly acceptsUnchecked?: boolean | undefined
  /** The codes of `--ignore`. A finding that has one and `isWaivable` is no reason to refuse. */
  readonly ignored?: ReadonlyArray<string> | undefined
  /** Tells the operator what is left to do after a handover that has worked. */
  readonly warn?: ((sentence: string) => Effect.Effect<void>) | undefined
}

/** Leadership has not moved, or its outcome is not known. The executor, the sessions and the primaries all fail with it. */
export class HandOverFailed extends Data.TaggedError("HandOverFailed")<{
  /**
   * `refused`: waiting won't help, as with a missing right. `notNow`: it may work later. `unknown`: leadership may have
   * moved, or writes were paused in vain.
   */
  readonly kind: "refused" | "notNow" | "unknown"
  /**
   * Narrows `notNow`: the reading has an `unchecked` fact or an `unfit` successor, or the handover is `blocked` by
   * other work, such as a restart. No server was asked then. `timedOut` narrows `unknown`: the leader has kept its
   * role.
   */
  readonly reason?: Objection["reason"] | "blocked" | "timedOut" | undefined
  /** One sentence, with the remedy if that is known. */
  readonly detail: string
}> {}

/** Moves leadership without losing an acknowledged write. */
export interface HandOver {
  /**
   * The engine chooses the successor among the replicas that can lead. A restart then moves a leader back only to the
   * best `rank`, and stops at an `unknown` outcome.
   */
  readonly choosesSuccessor?: boolean | undefined
  /** Fails if the move would be refused, and changes nothing. Returns a sentence for each thing that it could not check. */
  readonly check?: ((move: Move) => Effect.Effect<ReadonlyArray<string>, HandOverFailed>) | undefined
  /** Returns the member that leads afterwards, as read back from the engine. It ends by itself, within about 30 s. */
  readonly run: (move: Move) => Effect.Effect<string, HandOverFailed>
}
