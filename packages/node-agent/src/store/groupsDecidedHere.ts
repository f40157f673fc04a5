/** The engine's groups as locality gets them: it decides only about those that are this agent's, and everybody hears of its hand-overs. */
import {
  type ConsensusError,
  ConsensusGroups,
  type EngineAbilities,
  type StepDown,
  type TransferOutcome
} from "@coterie/election"
import { Effect } from "effect"

import { endingOf } from "./handOvers.ts"
import type { HandOver, LeaderCause } from "./LeaderChange.ts"
import type { StoreWatch } from "./StoreWatch.ts"

/** No replica has this id. */
const nowhere = ""

/** Who decides, and why it hands leadership over. */
export interface Decider {
  readonly store: StoreWatch
  readonly self: string
  readonly cause: Effect.Effect<LeaderCause>
}

/**
 * The groups as this agent may decide about them: where another agent decides, this one sits beside no replica. So it measures nothing, and never
 * takes itself for the agent beside the leader.
 */
export const groupsDecidedHere = (
  groups: ConsensusGroups["Service"],
  { cause, self, store }: Decider
): ConsensusGroups["Service"] => {
  const told = Effect.fnUntraced(function* (
    wanted: Pick<HandOver, "group" | "to">,
    fromTerm: number | undefined,
    handOver: Effect.Effect<TransferOutcome, ConsensusError>
  ) {
    const end = yield* store.noteHandOver({ ...wanted, cause: yield* cause })
    return yield* Effect.onExit(handOver, (exit) => end(endingOf(exit, fromTerm)))
  })
  const telling = (stepDown: StepDown | undefined): StepDown | undefined =>
    stepDown && ((group, options) => told({ group }, options?.term, stepDown(group, options)))
  return ConsensusGroups.of({
    ...groups,
    // Read anew each time: what an engine can do is known from its first answer on.
    get capabilities() {
      return groups.capabilities
    },
    status: (group) =>
      Effect.flatMap(groups.status(group), (status) =>
        Effect.map(store.decidingAgent(status), (decides) =>
          decides === self ? status : { ...status, self: nowhere }
        )
      ),
    transferLeadership: (group, target, options) =>
      told({ group, to: target }, options?.term, groups.transferLeadership(group, target, options)),
    stepDown: telling(groups.stepDown),
    ...(groups.engineOf === undefined
      ? {}
      : {
          engineOf: (group: string): EngineAbilities | undefined => {
            const abilities = groups.engineOf?.(group)
            return abilities && { ...abilities, stepDown: telling(abilities.stepDown) }
          }
        })
  })
}
