/**
 * The engine's groups as locality gets them: it decides only about those that are this agent's, and everybody hears of
 * its transfers.
 */
import {
  type ConsensusError,
  ConsensusGroups,
  type EngineAbilities,
  type GroupStatus,
  type StepDown,
  type TransferOutcome
} from "@coterie/election"
import { Effect } from "effect"

import type { HandOver, LeaderCause } from "../../groups/history/LeaderChange.ts"
import type { GroupObserver } from "../../groups/observe/GroupObserver.ts"
import { endingOf } from "../../groups/transfer/recentTransfers.ts"

/** No replica has this id. */
const nowhere = ""

/** Who decides, and why it hands leadership over. */
export interface Decider {
  readonly store: GroupObserver
  readonly self: string
  /** Fails if the handover must not begin. */
  readonly cause: (wanted: Pick<HandOver, "group" | "to">) => Effect.Effect<LeaderCause, ConsensusError>
}

/**
 * The groups as this agent may decide about them: where another agent decides, this one sits beside no replica. So it
 * measures nothing, and never takes itself for the agent beside the leader.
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
    const end = yield* store.noteHandOver({ ...wanted, cause: yield* cause(wanted) })
    return yield* Effect.onExit(handOver, (exit) => end(endingOf(exit, fromTerm)))
  })
  const telling = (stepDown: StepDown | undefined): StepDown | undefined =>
    stepDown && ((group, options) => told({ group }, options?.term, stepDown(group, options)))
  const asDecided = (status: GroupStatus) =>
    Effect.map(store.decidingAgent(status), (decides) => (decides === self ? status : { ...status, self: nowhere }))
  const allAsDecided = Effect.fnUntraced(function* (statuses: ReadonlyMap<string, GroupStatus | undefined>) {
    const decided = new Map<string, GroupStatus | undefined>()
    for (const [group, status] of statuses) decided.set(group, status && (yield* asDecided(status)))
    return decided
  })
  return ConsensusGroups.of({
    ...groups,
    // Read each time: an engine's capabilities are known only after its first answer.
    get capabilities() {
      return groups.capabilities
    },
    status: (group) => Effect.flatMap(groups.status(group), asDecided),
    statuses: groups.statuses && Effect.flatMap(groups.statuses, allAsDecided),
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
