/** A step says what the coordinator does next for one group, or why it does nothing. */
import type { MemberChange } from "@coterie/election"

import type { ReplicaMoveCause } from "./GroupFacts.ts"

/** A request to the agent of a replica's node. */
export type HostOrder =
  /** Stores the intent, then reserves the replica. */
  | {
      readonly _tag: "Prepare"
      readonly name: string
      readonly replaces?: string | undefined
      readonly cause: ReplicaMoveCause
    }
  /** Stops the replica first if it is running. */
  | { readonly _tag: "Start"; readonly name: string; readonly role: "learner" | "voter" }
  /** Stops a learner that has caught up, in an engine that cannot promote it. */
  | { readonly _tag: "StopLearner"; readonly name: string }
  /** Records that the engine has promoted the learner. */
  | { readonly _tag: "NoteVote"; readonly name: string }
  /**
   * Deletes the intent, and marks the replica for deletion. It stops nothing. With `hostFault`, another move to this
   * node would end the same way.
   */
  | { readonly _tag: "Cancel"; readonly name: string; readonly hostFault?: string | undefined }
  /** `Finish` deletes the intent. `Retire` stops a replica that is no member, and `Destroy` deletes its data. */
  | { readonly _tag: "Finish" | "Retire" | "Destroy"; readonly name: string }

/** What to do now for one group. `summary` says it in a few words, such as "promote n4.3fa2c01b". */
export type ReplicaStep =
  | { readonly _tag: "Change"; readonly summary: string; readonly change: MemberChange }
  | { readonly _tag: "Host"; readonly summary: string; readonly node: string; readonly order: HostOrder }
  /** `Wait` passes by itself, and `Blocked` may need an operator. `Rest`: the group is as it should be. */
  | { readonly _tag: "Wait" | "Blocked" | "Rest"; readonly summary: string }

export const change = (change: MemberChange, summary: string): ReplicaStep => ({
  _tag: "Change",
  summary,
  change
})

export const atHost = (node: string, order: HostOrder, summary: string): ReplicaStep => ({
  _tag: "Host",
  summary,
  node,
  order
})

export const waitFor = (what: string): ReplicaStep => ({ _tag: "Wait", summary: `waiting for ${what}` })

export const blocked = (summary: string): ReplicaStep => ({ _tag: "Blocked", summary })
