/**
 * The operators' API as a contract: the server, the CLI's typed client and `/openapi.json` come from it.
 */
import { ShardsGroup } from "@coterie/rebalancer/api/ShardsApi"
import { HttpApi, HttpApiMiddleware, OpenApi } from "effect/http-api"

import { declareBearer } from "../api/declareBearer.ts"
import { SteeringGroup } from "../features/drain/api.ts"
import { StateGroup } from "../features/groups/api.ts"
import { KeyringGroup } from "../features/keyring/api.ts"
import { LocalityGroup } from "../features/locality/api.ts"
import { MembersGroup } from "../features/members/api.ts"
import { BalanceGroup } from "../features/slots/api.ts"
import { LeadershipGroup } from "../runtime/election/api.ts"
import { EventsGroup } from "../runtime/events/api.ts"
import { HealthGroup } from "../runtime/health/api.ts"

/** The operators' API. */
export const AgentApi = HttpApi.make("coterie")
  .add(HealthGroup)
  .add(StateGroup)
  .add(MembersGroup)
  .add(LeadershipGroup)
  .add(LocalityGroup)
  .add(BalanceGroup)
  .add(EventsGroup)
  .add(KeyringGroup)
  .add(SteeringGroup)
  .add(ShardsGroup)
  .middleware(HttpApiMiddleware.ProblemDetails)
  .annotateMerge(OpenApi.annotations({ title: "Coterie agent", version: "1", transform: declareBearer }))
