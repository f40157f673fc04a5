import { Membership } from "@coterie/membership"
import type { Decided } from "@coterie/rebalancer"
import { Effect } from "effect"

import { hasVote } from "../../../config/voters.ts"
import { PeerNetwork } from "../../../peers/PeerNetwork.ts"
import { AgentElection } from "../../../runtime/election/AgentElection.ts"
import type { WorkloadSource } from "../Workloads.ts"

/** The leader holds it, unless it is drained and has no other member to lead. */
export const leadershipWorkload = Effect.gen(function* () {
  const { agents } = yield* PeerNetwork
  const { election } = yield* AgentElection
  const { members } = yield* Membership
  const workload = { kind: "leadership", name: "agents" }
  const on = Effect.fnUntraced(function* (node: string, { drained }: Decided) {
    if (election === undefined || (yield* election.leadership).leader !== node) return []
    if (!drained.includes(node)) return [workload]
    const others = (yield* members).filter(({ id }) => id !== node)
    if (others.length === 0) return []
    const hasSuccessor = others.some(
      ({ id, state }) =>
        (state === "alive" || state === "suspect") && hasVote(agents.config(), id) && !drained.includes(id)
    )
    return [hasSuccessor ? workload : { ...workload, stays: "no other agent can lead: start or undrain a voter" }]
  })
  return { kind: workload.kind, on } satisfies WorkloadSource
})
