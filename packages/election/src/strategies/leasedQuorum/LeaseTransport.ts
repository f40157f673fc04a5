/**
 * The port that carries the messages of a leased quorum between its members.
 *
 * Messages may be lost, duplicated, delayed and reordered. The transport must deliver only messages from nodes of the
 * cluster. Only members get votes; other nodes may get a response that says who leads.
 */
import type { Heartbeats, NodeId } from "@coterie/membership"
import { Context, type Effect, type Scope } from "effect"

import type { LeaseMessage } from "./core/leaseMessages.ts"

/** The election's handlers for the events of its transport. They may run concurrently. */
export interface LeaseHandlers {
  /** A regular round begins. Messages that are sent now may be piggybacked on it. */
  readonly onRound: Effect.Effect<void>
  /** A message has arrived. Messages to its sender may be piggybacked on the reply if they are sent before this returns. */
  onMessage(from: NodeId, message: LeaseMessage): Effect.Effect<void>
  /**
   * This node's configuration, which is sent to every node that the transport reaches, member or not. It changes with
   * the list of voters.
   */
  readonly config: string
  /** A node, member or not, has sent its configuration. */
  onConfig(from: NodeId, config: string): Effect.Effect<void>
  /** A node has proven the death of the process with this proof. A transport that never calls it lets leases expire. */
  readonly onDeath?: (proof: string) => Effect.Effect<void>
}

/** Carries lease messages. */
export class LeaseTransport extends Context.Service<
  LeaseTransport,
  {
    /** This node's id. */
    readonly self: NodeId
    /** The voters, sorted. They include this node, unless it can follow them over `heartbeats`. */
    readonly members: ReadonlyArray<NodeId>
    /** The heartbeats that carry the messages, if any. */
    readonly heartbeats?: Heartbeats["Service"]
    /** Time between rounds in ms. */
    readonly intervalMillis: number
    /** How long a member may be unreachable before it counts as dead, in ms. */
    readonly deadAfterMillis: number
    /** Sends without waiting. Delivery is not guaranteed. */
    send(to: NodeId, message: LeaseMessage): Effect.Effect<void>
    /** Delivers to the handlers until the scope closes. Dies if handlers are already attached. */
    attach(handlers: LeaseHandlers): Effect.Effect<void, never, Scope.Scope>
  }
>()("@coterie/election/LeaseTransport") {}
