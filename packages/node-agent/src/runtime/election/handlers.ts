/** Explain and transfer leadership. */
import type { TransferRefused } from "@coterie/election"
import { Membership } from "@coterie/membership"
import { Effect, Schema } from "effect"
import { HttpServerRequest, HttpServerResponse } from "effect/http"

import { jsonAnswer } from "../../api/jsonAnswer.ts"
import {
  type EngineUnavailable,
  type LeaderUnavailable,
  leaderUnavailable,
  NotThere,
  TargetUnfit,
  TransferConflict
} from "../../api/problems.ts"
import { asOf } from "../../api/responses.ts"
import { serve, servePlain } from "../../api/Routes.ts"
import { CurrentConfig } from "../../config/CurrentConfig.ts"
import { noVoteNotice } from "../../config/voters.ts"
import { isDraining } from "../../peers/memberLabels.ts"
import type { PeerNetwork } from "../../peers/PeerNetwork.ts"
import { AgentElection } from "./AgentElection.ts"
import { LeaderApi, LeadershipGroup } from "./api.ts"
import { quorumNow } from "./quorumNow.ts"
import type { ExplainLeaderReport, LeaderReport, TransferReport } from "./responses.ts"

export const serveElection = Effect.gen(function* () {
  yield* serveLeader((group) =>
    Effect.fail(new NotThere({ detail: `there is no group ${group}: this agent knows no groups` }))
  )
  yield* serveLeadership(transferLeader)
})

/** Serves `/leader`, also under the paths that load balancers try, and to OPTIONS, which some of them send. */
export const serveLeader = Effect.fnUntraced(function* <R>(
  ofGroup: (group: string) => Effect.Effect<LeaderReport, EngineUnavailable | NotThere, R>
) {
  const services = yield* Effect.context<AgentElection | Membership | PeerNetwork | R>()
  const probe = ({ group }: { readonly group?: string | undefined }) =>
    Effect.gen(function* () {
      const report: LeaderReport = group === undefined ? yield* ownLeaderReport : yield* ofGroup(group)
      return HttpServerResponse.jsonUnsafe(report, {
        status: report.isLeader ? 200 : 503,
        headers: {
          "cache-control": "no-store",
          ...(report.leader === undefined ? {} : { "x-leader-id": report.leader })
        }
      })
    }).pipe(Effect.provideContext(services))
  yield* serve(LeaderApi, { leader: ({ query }) => probe(query) })
  const alias = Effect.flatMap(
    HttpServerRequest.schemaSearchParams(Schema.Struct({ group: Schema.optional(Schema.String) })),
    probe
  )
  // The feature `groups` serves these again, with a probe that knows its groups.
  yield* servePlain("OPTIONS", "/leader", alias, { replace: true })
  for (const path of ["/primary", "/read-write"] as const) {
    yield* servePlain("GET", path, alias, { replace: true })
    yield* servePlain("OPTIONS", path, alias, { replace: true })
  }
})

/** Serves the explanation of the agents' leadership, and its transfer by this function. */
export const serveLeadership = <R>(
  transfer: (
    to: string
  ) => Effect.Effect<TransferReport, LeaderUnavailable | NotThere | TargetUnfit | TransferConflict, R>
) =>
  serve(LeadershipGroup, {
    explainLeader: () => Effect.map(explainLeader, (report) => jsonAnswer(report)),
    transferLeader: ({ payload }) => Effect.map(transfer(payload.to), (report) => jsonAnswer(report, 202))
  })

const clusterLeader = AgentElection.use(({ clusterLeader }) =>
  clusterLeader === undefined
    ? Effect.fail(new NotThere({ detail: "this agent takes part in no election; set election.strategy" }))
    : Effect.succeed(clusterLeader)
)

const explainLeader = Effect.gen(function* () {
  const config = yield* CurrentConfig
  const explained = yield* (yield* clusterLeader).explain
  const noVote = noVoteNotice(config)
  return {
    schema: "explain-leader/v1",
    node: config.node.id,
    asOf: yield* asOf,
    ...(noVote === undefined ? {} : { noVote }),
    ...explained
  } satisfies ExplainLeaderReport
})

/** Has the leader transfer the agents' leadership, unless the target says that it is draining. */
export const transferLeader = Effect.fnUntraced(function* (to: string) {
  const leader = yield* clusterLeader
  const { members, self } = yield* Membership
  if ((yield* members).some((member) => member.id === to && isDraining(member))) return yield* targetIsDraining(to)
  const handOver = yield* leader.transfer(to).pipe(
    Effect.catchTags({
      NoLeader: (error) => Effect.fail(leaderUnavailable(error)),
      TransferRefused: (refused) => Effect.fail(refusal(refused))
    })
  )
  return { schema: "transfer/v1", node: self, ...handOver } satisfies TransferReport
})

/** The refusal of a transfer to a draining node. */
export const targetIsDraining = (to: string): TargetUnfit =>
  new TargetUnfit({ detail: `${to} is draining and would give leadership up again`, reason: "draining" })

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

/** Who leads the agents. Fails with `NotThere` if they run no election. */
const ownLeaderReport = Effect.gen(function* () {
  const { election } = yield* AgentElection
  if (election === undefined)
    return yield* new NotThere({
      detail:
        "this agent takes part in no election (election.strategy: none); name a group of the engine: coterie leader GROUP, or ?group="
    })
  const { leader, term } = yield* election.leadership
  const isLeader = yield* election.isLeader
  const quorum = yield* quorumNow(election)
  return {
    schema: "leader/v1",
    self: election.self,
    leader,
    isLeader,
    term,
    quorum
  } satisfies LeaderReport
})
