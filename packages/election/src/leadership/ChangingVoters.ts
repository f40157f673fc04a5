/**
 * The port for a list of voters that can change while the election runs. The rules are in `core/voterList.ts`.
 *
 * `LeasedQuorumElection` and `VotersNote` use it if it is provided. Otherwise they use the configured voters.
 */
import type { NodeId } from "@coterie/membership"
import { Context, type Stream } from "effect"

/** One version of the list of voters; 0 is the configured list. */
export interface ListedVoters {
  readonly version: number
  readonly ids: ReadonlyArray<NodeId>
}

/** The list of voters that this node has stored on disk. */
export class ChangingVoters extends Context.Service<
  ChangingVoters,
  {
    /** Undefined while this node has no vote. */
    current(): ListedVoters | undefined
    /** `current`, then each change. */
    readonly changes: Stream.Stream<ListedVoters | undefined>
  }
>()("@coterie/election/ChangingVoters") {}
