export { Agent, type AgentParts } from "./compat/Agent.ts"
export { AgentBlocks } from "./AgentBlocks.ts"
export { AgentConfig, configFrom, loadConfig, type LoadedAgentConfig as LoadedConfig } from "./AgentConfig.ts"
export { AgentFailed } from "./AgentFailed.ts"
export { AgentApi } from "./compat/AgentApi.ts"
export { ApiServer } from "./compat/ApiServer.ts"
export { ConfigInvalid } from "./config/ConfigInvalid.ts"
export {
  type ClusterLeader,
  type ExplainedLeadership,
  LeaderHandOver as HandOver,
  NoLeader
} from "@coterie/election"
export { drain } from "./runtime/drain.ts"
export type { ClusterServices, Ground } from "./runtime/cluster/startCluster.ts"
export { type DrainActions, type DrainState, Health, type StartupPhase } from "./Health.ts"
