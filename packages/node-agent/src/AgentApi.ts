/**
 * The routes of the built-in features as one typed contract, for users' clients. The agent itself serves what its
 * features add to `Routes`.
 */
import { EntityCloseGroup, ShardsGroup } from "@coterie/rebalancer/internal/ShardsApi"
import { Schema } from "effect"

import { apiOf, joinGroups } from "./api/apiOf.ts"
import { DecommissionGroup, QuorumGroup } from "./features/decommission/api.ts"
import { decommissionStatus } from "./features/decommission/status.ts"
import { OverridesApi } from "./features/drain/api.ts"
import { overridesStatus } from "./features/drain/status.ts"
import { GroupPinsApi, GroupsApi, GroupTransferApi, PrimariesApi, StepDownApi } from "./features/groups/api.ts"
import { backendStatus } from "./features/groups/status.ts"
import { KeyringGroup } from "./features/keyring/api.ts"
import { DecisionsApi, LocalityGroup } from "./features/locality/api.ts"
import { LocalityEvent } from "./features/locality/events.ts"
import { localityStatus } from "./features/locality/status.ts"
import { MemberListApi, MembersGroup } from "./features/members/api.ts"
import { OkToStopApi } from "./features/okToStop/api.ts"
import { ReadsGroup } from "./features/reads/api.ts"
import { BalanceGroup } from "./features/rebalancer/api.ts"
import { rebalancerStatus } from "./features/rebalancer/status.ts"
import { RestartApi } from "./features/restart/api.ts"
import { ShardPinsApi } from "./features/shards/api.ts"
import { SlotPinsApi } from "./features/slots/api.ts"
import { ValkeyStoreApi } from "./features/slots/engineApi.ts"
import { valkeyStatus } from "./features/slots/status.ts"
import { LeaderApi, LeadershipGroup } from "./runtime/election/api.ts"
import { AgentEvent } from "./runtime/events/AgentEvent.ts"
import { eventsApi } from "./runtime/events/api.ts"
import { HealthGroup } from "./runtime/health/api.ts"
import { ReloadGroup } from "./runtime/reload/api.ts"
import { statusApi } from "./runtime/status/api.ts"
import { StatusReport } from "./runtime/status/responses.ts"

/** `/v1/status` with the fields of the built-in features. */
export const BuiltInStatus = Schema.Struct({
  ...StatusReport.fields,
  decided: Schema.optional(overridesStatus.schema),
  backend: Schema.optional(backendStatus.schema),
  locality: Schema.optional(localityStatus.schema),
  rebalancer: Schema.optional(rebalancerStatus.schema),
  valkey: Schema.optional(valkeyStatus.schema),
  decommission: Schema.optional(decommissionStatus.schema)
})

const { leader, member, notice } = AgentEvent.cases

/** An event of the runtime or of a built-in feature. */
export const BuiltInEvent = Schema.Union([member, notice, leader, LocalityEvent])

const ofRuntime = joinGroups(statusApi(BuiltInStatus), LeaderApi)
const ofGroups = joinGroups(joinGroups(ofRuntime, MemberListApi), joinGroups(GroupsApi, PrimariesApi))
const state = joinGroups(joinGroups(joinGroups(ofGroups, OkToStopApi), DecisionsApi), ValkeyStoreApi)
const steering = joinGroups(joinGroups(joinGroups(OverridesApi, GroupPinsApi), SlotPinsApi), ShardPinsApi)

/** Describes the agent's HTTP API, from which Effect can derive a typed client. */
export const AgentApi = apiOf(
  HealthGroup,
  state,
  MembersGroup,
  joinGroups(LeadershipGroup, joinGroups(GroupTransferApi, StepDownApi)),
  LocalityGroup,
  BalanceGroup,
  eventsApi(BuiltInEvent),
  KeyringGroup,
  steering,
  ShardsGroup,
  EntityCloseGroup,
  DecommissionGroup,
  QuorumGroup,
  RestartApi,
  ReadsGroup,
  ReloadGroup
)
