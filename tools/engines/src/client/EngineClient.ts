/**
 * What a judge asks an engine. These clients share no code with Coterie's drivers, so a driver's mistake cannot hide
 * itself. Every request goes to the node at the given URL, and rejects if it fails.
 */

/** A client that keeps a set of values in the engine. */
export interface EngineClient {
  /** Whether the node leads data of the set. */
  readonly leads: (node: { readonly id: string; readonly url: string }) => Promise<boolean>
  /** Creates what a write needs, if the engine does not do that by itself. It may be repeated. */
  readonly prepare?: (url: string) => Promise<unknown>
  /** Adds a value to the set. */
  readonly write: (url: string, value: string) => Promise<unknown>
  /** The set, with every acknowledged write. */
  readonly read: (url: string) => Promise<ReadonlyArray<string>>
}

/** One member of a Raft group. */
export interface RaftMember {
  readonly id: string
  /** The id, if the member has no name. */
  readonly name: string
  /** Where its peers reach it. */
  readonly peerAddress: string
  readonly isVoter: boolean
}

/** A client of etcd or rqlite. */
export interface RaftClient extends EngineClient {
  /** The node's own view. `id` and `leader` are ids of members. */
  readonly status: (
    url: string
  ) => Promise<{ readonly id: string; readonly leader: string | undefined; readonly term: number }>
  /** The node's own list. */
  readonly members: (url: string) => Promise<ReadonlyArray<RaftMember>>
  /** Asks the leader to hand over to the member with this id. */
  readonly transfer: (url: string, id: string) => Promise<unknown>
  /** The node's own copy of the set. It asks no other node. */
  readonly readLocal: (url: string) => Promise<ReadonlyArray<string>>
}
