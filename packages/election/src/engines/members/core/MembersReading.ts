/** A group's members as the engine reports them, and the changes that can be requested. */

/** A member of a group. */
export interface GroupMember {
  /** The engine's own id. In etcd, a new member with an old name has a new id. */
  readonly id: string
  /** What operators call the member; its id until it has a name. */
  readonly name: string
  /** Where its peers reach it, host:port; empty when the engine doesn't say. */
  readonly peerAddress: string
  /** Where clients reach it, host:port; empty when the engine doesn't say. */
  readonly clientAddress: string
  readonly isVoter: boolean
  /** Its process answered this reading, and the leader has not lost contact with it. */
  readonly answers: boolean
  /** For how long consecutive readings have found it unreachable, in ms; 0 while it answers. */
  readonly silentMillis: number
  /**
   * It answers, follows this leader with the same voters, has applied all that the group had when the reading began,
   * and is not ahead.
   */
  readonly isCaughtUp: boolean
  /**
   * It has applied entries that the leader still lacked afterwards, so its data comes from another history. Absent
   * where that is not known.
   */
  readonly isAhead?: boolean | undefined
  /** Log entries that it has yet to apply, where that is known. */
  readonly entriesBehind?: number | undefined
  /** The engine may place new replica sets on it. Absent where every member holds everything. */
  readonly acceptsNewData?: boolean | undefined
  /** Replica sets that it has not loaded, though it may hold their only copy. Absent where that is not known. */
  readonly unloadedSets?: ReadonlyArray<string> | undefined
  /** Facts on which its removal depends, and that the reading could not check; each with what that would need. */
  readonly unchecked?: ReadonlyArray<{ readonly what: string; readonly needs: string }> | undefined
}

/** Where one holder's replica can go. */
export interface ReplicaMove {
  /** Ids of the members that may take it, the emptiest first. */
  readonly targets: ReadonlyArray<string>
  /** Why the other members may not, one clause each. */
  readonly refusals: ReadonlyArray<string>
  /** Why a new member could not take it either, as a clause. */
  readonly newcomerRefusal?: string | undefined
  /**
   * What a new member needs for the holder's replicas that fit nowhere else, if the holder itself has less. Such as "at
   * least 2 MiB of file storage".
   */
  readonly newcomerNeeds?: ReadonlyArray<string> | undefined
  /** The holder is dead, and the engine may replace its replica on a member that must not take it. */
  readonly isMisplaced: boolean
  /** The engine may lose acknowledged writes during the move. */
  readonly mayLoseWrites: boolean
}

/** Data that only some members hold, such as a JetStream stream with its consumers. Members are given by id. */
export interface ReplicaSet {
  readonly name: string
  readonly copiesWanted: number
  /** Members that have a replica, or are meant to have one. */
  readonly holders: ReadonlyArray<string>
  /** Holders that answer and are caught up; none while the set has no leader. */
  readonly goodHolders: ReadonlyArray<string>
  /** Members that answer and could take another replica. */
  readonly candidates: ReadonlyArray<string>
  /** By holder. Absent where any of the `candidates` may take the replica of any holder. */
  readonly moves?: ReadonlyMap<string, ReplicaMove> | undefined
  readonly isMoving: boolean
}

/** One reading of a group's members, taken at its leader. A majority of the voters agreed on the leader. */
export interface MembersReading {
  readonly group: string
  /** Id of the local engine node, which may no longer be a member. */
  readonly self: string
  /** Id of the leader. */
  readonly leader: string
  /** Sorted by name. */
  readonly members: ReadonlyArray<GroupMember>
  /** A learner must be admitted before it starts and promoted afterwards. A voter joins by itself and votes at once. */
  readonly joinsAs: "learner" | "voter"
  /** Absent where every member holds everything. */
  readonly replicaSets?: ReadonlyArray<ReplicaSet> | undefined
  /**
   * Replica sets that exist, though no answering member has a replica. The list may be incomplete, and is absent when
   * it cannot be read.
   */
  readonly offlineSets?: ReadonlyArray<string> | undefined
  /**
   * What `offlineSets` does not cover, such as "account B". Empty when that list is complete; absent when that is not
   * known.
   */
  readonly unlisted?: ReadonlyArray<string> | undefined
  /** Nodes that are no members but still serve replica sets, by name. */
  readonly leftovers?: ReadonlyArray<{ readonly name: string; readonly sets: ReadonlyArray<string> }> | undefined
  /** The permission to change members that the driver's user is known to lack, such as "the role root". */
  readonly missingPermission?: string | undefined
  /** Tells the group from another one whose members may have the same names and addresses: the JetStream domain. */
  readonly domain?: string | undefined
}

/** A member that is yet to start. Addresses are host:port. */
export interface Newcomer {
  readonly name: string
  readonly peerAddress: string
  readonly clientAddress: string
}

/** One change of a group. Members are given by id. */
export type MemberChange =
  | { readonly _tag: "Admit"; readonly newcomer: Newcomer }
  | { readonly _tag: "Promote"; readonly member: string }
  | { readonly _tag: "TransferLeadership"; readonly member: string }
  /** The engine picks another candidate where it cannot be given a target. */
  | { readonly _tag: "Move"; readonly set: string; readonly from: string; readonly to: string }
  | { readonly _tag: "CancelMove"; readonly set: string }
  | { readonly _tag: "Remove"; readonly member: string }
