/** The slots of a Valkey Cluster in the shape that `AgentBlocks.balance` promises. Nothing in the agent reads it. */
import type { ClusterSnapshot, ExplainedPlan } from "@coterie/rebalancer"
import { Data, Effect } from "effect"

import type { UnreadableEdit } from "../features/rebalancer/core/clusterEdit.ts"
import type { Assumptions } from "../features/slots/core/assumptions.ts"
import { largeKeyNotes } from "../features/slots/core/rules.ts"
import { waitSentences } from "../features/slots/core/waits.ts"
import type { Slots } from "../features/slots/Slots.ts"

/** A plan for the slots, with the snapshot behind it. Nodes go by the addresses of their primaries. */
export interface SlotPlan {
  readonly snapshot: ClusterSnapshot
  readonly plan: ExplainedPlan
  /** The shards, drains and pins that the plan was made for. */
  readonly premises: Assumptions
  readonly allowsNoReplica?: boolean
  readonly basis?: string
}

/** The plan cannot be carried out; `detail` says why and what to do. */
class RunRefused extends Data.TaggedError("RunRefused")<{ readonly detail: string }> {}

/** An assumption cannot be read. */
class EditRefused extends Data.TaggedError("EditRefused")<UnreadableEdit> {}

const withPremises = (made: Omit<SlotPlan, "premises"> & { readonly assumed: Assumptions }): SlotPlan => ({
  ...made,
  premises: made.assumed
})

/** `SlotBalance` requires these members; the later ones are optional in it. */
const firstMembers = ({ apply, cluster, plans, problems, runs, settings }: Slots["Service"]) => ({
  mode: settings().mode,
  shards: cluster.shards,
  obstacle: cluster.obstacle,
  trouble: Effect.map(problems.current, (problem) => problem?.sentence),
  latest: Effect.map(plans.latest, (made) => made && withPremises(made)),
  plan: Effect.map(plans.plan, withPremises),
  recent: Effect.map(plans.recent, withPremises),
  whatIf: (assumptions: ReadonlyArray<string>) =>
    Effect.mapBoth(plans.whatIf(assumptions), {
      onSuccess: withPremises,
      onFailure: (error) =>
        error._tag === "PlacementUnavailable" ? error : new EditRefused({ text: error.text, expected: error.expected })
    }),
  commands: (plan: SlotPlan) => plans.commands(plan),
  apply: (id: string) => Effect.mapError(apply(id), ({ message }) => new RunRefused({ detail: message })),
  run: runs.current,
  stop: runs.stop
})

const laterMembers = ({ checkDrain, drainRefusal, failover, plans, problems, servers, waits }: Slots["Service"]) => ({
  servers,
  failover,
  drainRefusal,
  checkDrain,
  leaderMode: problems.leaderMode,
  stuck: Effect.map(problems.current, (problem) => (problem?.isStuck === true ? problem.sentence : undefined)),
  largeKeyNotes: (slot?: number) => Effect.map(problems.largeKeySlots, (ranges) => largeKeyNotes(ranges, slot)),
  waits: Effect.map(waits.fresh, waitSentences),
  recentWaits: Effect.map(waits.recent, waitSentences),
  retry: problems.retry,
  notesOn: (plan: SlotPlan) => plans.notesOn(plan)
})

/** Plans and moves the slots of a Valkey Cluster. */
export type SlotBalance = Readonly<ReturnType<typeof firstMembers> & Partial<ReturnType<typeof laterMembers>>>

export const slotBalanceOf = (slots: Slots["Service"]): SlotBalance => ({
  ...firstMembers(slots),
  ...laterMembers(slots),
  get mode() {
    return slots.settings().mode
  }
})
