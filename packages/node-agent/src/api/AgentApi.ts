/**
 * The operators' API as a contract: the server, the CLI's typed client and `/openapi.json` come from it.
 */
import { ShardsGroup } from "@coterie/rebalancer/api/ShardsApi"
import { HttpApi, HttpApiMiddleware, OpenApi } from "effect/http-api"

import { declareBearer } from "./declareBearer.ts"
import { BalanceGroup } from "./routes/BalanceGroup.ts"
import { EventsGroup } from "./routes/EventsGroup.ts"
import { HealthGroup } from "./routes/HealthGroup.ts"
import { KeyringGroup } from "./routes/KeyringGroup.ts"
import { LeadershipGroup } from "./routes/LeadershipGroup.ts"
import { LocalityGroup } from "./routes/LocalityGroup.ts"
import { MembersGroup } from "./routes/MembersGroup.ts"
import { StateGroup } from "./routes/StateGroup.ts"
import { SteeringGroup } from "./routes/SteeringGroup.ts"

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
