/**
 * The port to a list of voters that changes while the election runs. The rules are in `core/voterList.ts`.
 *
 * `LeasedQuorumElection` and `VotersNote` follow it where it is provided. Without it, the voters are the configured ones.
 */
import type { NodeId } from "@coterie/membership"
import { Context, type Stream } from "effect"

/** One version of the list of voters; 0 is the configured list. */
export interface ListedVoters {
  readonly version: number
  readonly ids: ReadonlyArray<NodeId>
}

/** The list that this node has on its disk. */
export class ChangingVoters extends Context.Service<
  ChangingVoters,
  {
    /** Undefined while this node has no vote. */
    current(): ListedVoters | undefined
    /** `current`, then each change. */
    readonly changes: Stream.Stream<ListedVoters | undefined>
  }
>()("@coterie/election/ChangingVoters") {}
