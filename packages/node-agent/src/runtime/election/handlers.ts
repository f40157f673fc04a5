/** Why somebody leads, and who should. */
import type { TransferRefused } from "@coterie/election"
import { Effect } from "effect"
import { HttpApiBuilder } from "effect/http-api"

import { AgentBlocks } from "../../AgentBlocks.ts"
import { jsonAnswer } from "../../api/jsonAnswer.ts"
import { NotThere, TargetUnfit, TransferConflict } from "../../api/problems.ts"
import type { ExplainLeaderReport, TransferReport } from "../../api/responses.ts"
import { AgentApi } from "../../compat/AgentApi.ts"
import { noVoteNotice } from "../../config/voters.ts"
import { unavailable } from "../../features/drain/decide.ts"
import { whoDrains } from "../../features/drain/Drains.ts"
import type { Neighbour } from "../../features/groups/core/target.ts"
import { asOf } from "../../features/groups/groupReports.ts"
import { noteHandOver } from "../../features/groups/transfer/noteTransfer.ts"
import { transferGroup } from "../../features/groups/transfer/transferGroup.ts"

/** Answers the group `leadership` of the API. */
export const leadershipHandlers = HttpApiBuilder.group(AgentApi, "leadership", (handlers) =>
  Effect.gen(function* () {
    const blocks = yield* AgentBlocks
    return handlers.handleAll({
      explainLeader: () => Effect.map(explainLeader(blocks), (report) => jsonAnswer(report)),
      transferLeader: ({ payload }) =>
        Effect.map(transferLeader(blocks, payload.to), (report) => jsonAnswer(report, 202)),
      transferGroup: ({ params, payload }) => transferGroup(blocks, { ...params, ...payload })
    })
  })
)

type Blocks = AgentBlocks["Service"]

const electionOf = ({ clusterLeader }: Blocks) =>
  clusterLeader === undefined
    ? Effect.fail(new NotThere({ detail: "this agent takes part in no election; set election.strategy" }))
    : Effect.succeed(clusterLeader)

const explainLeader = Effect.fnUntraced(function* (blocks: Blocks) {
  const explained = yield* (yield* electionOf(blocks)).explain
  const noVote = noVoteNotice(blocks.config)
  return {
    schema: "explain-leader/v1",
    node: blocks.config.node.id,
    asOf: yield* asOf,
    ...(noVote === undefined ? {} : { noVote }),
    ...explained
  } satisfies ExplainLeaderReport
})

const transferLeader = Effect.fnUntraced(function* (blocks: Blocks, to: string) {
  const election = yield* electionOf(blocks)
  const drains = (members: ReadonlyArray<Neighbour>) =>
    members.some(({ id, isDraining }) => id === to && isDraining)
  if (drains(yield* whoDrains(blocks, drains)))
    return yield* new TargetUnfit({
      detail: `${to} drains and would hand leadership on`,
      reason: "draining"
    })
  const { end } = yield* noteHandOver(blocks, { to })
  const handOver = yield* election.transfer(to).pipe(
    Effect.tap(({ term }) => end({ fromTerm: term })),
    Effect.tapError(() => end(undefined)),
    Effect.catchTags({
      NoLeader: (error) => Effect.fail(unavailable(error)),
      TransferRefused: (refused) => Effect.fail(refusal(refused))
    })
  )
  return { schema: "transfer/v1", node: blocks.config.node.id, ...handOver } satisfies TransferReport
})

const refusal = ({ message: detail, reason }: TransferRefused) => {
  switch (reason) {
    case "alreadyLeads":
    case "handingOver":
    case "unsupported":
      return new TransferConflict({ detail, reason })
    case "unknownMember":
    case "notAlive":
    case "noQuorum":
    case "otherConfig":
      return new TargetUnfit({ detail, reason })
  }
}
