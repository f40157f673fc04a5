/** The part of an engine's report on a group that decisions need. */

/** A replica of a group. */
export interface Replica {
  readonly id: string
  /** host:port; empty where the engine gives none. */
  readonly address: string
}

/** A group as the local engine node shows it. */
export interface GroupStatus {
  readonly group: string
  /** The local engine node. */
  readonly self: string
  readonly leader: string | undefined
  readonly term: number | undefined
  readonly voters: ReadonlyArray<Replica>
  readonly nonVoters: ReadonlyArray<Replica>
  /** The engine is between leaders, or a transfer is in progress. */
  readonly electing: boolean
}

/** Which replicas answer the engine, and what it heard instead of an answer. */
export type Reachability = ReadonlyMap<string, { readonly reachable: boolean; readonly detail: string | undefined }>

/** What the engine of a group can do. */
export interface GroupAbilities {
  /** A transfer can name its target. */
  readonly targeted: boolean
  /** It can be asked to choose the next leader itself. */
  readonly stepsDown: boolean
  /** It measures round trips itself. */
  readonly measures: boolean
}

/** A reading of a group, with what its engine can do. */
export interface Reading {
  readonly status: GroupStatus
  readonly abilities: GroupAbilities
}

/**
 * What links are kept by: a replica's address, so that groups on the same nodes share them, or its id where the engine
 * gives none.
 */
export const placeOf = ({ address, id }: Replica): string => (address === "" ? id : address)

/** Whether the local engine node leads, and nothing is in progress. */
export const leadsHere = ({ status: { electing, leader, self } }: Reading): boolean => leader === self && !electing
