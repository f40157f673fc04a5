/**
 * `@coterie/node-agent/compose`: everything needed to write a feature or to make an agent. It loads no built-in
 * feature.
 */
export { AgentFailed } from "./AgentFailed.ts"
export { ApiServer } from "./api/ApiServer.ts"
export { Caller } from "./api/Caller.ts"
export { serve, serveNotThere, servePlain } from "./api/Routes.ts"
export { askAgent } from "./cli/client/askOnce.ts"
export { type CommandHelp, withHelp } from "./cli/help/withHelp.ts"
export { printReport } from "./cli/print/output.ts"
export {
  durationBetween,
  FilePath,
  oneOf,
  optional,
  required,
  Secret,
  Switch,
  withDefault
} from "./config/configValues.ts"
export { defineFeature, type Feature, type Runtime } from "./Feature.ts"
export { Health } from "./Health.ts"
export { type CustomAgent, makeAgent } from "./makeAgent.ts"
export { drain } from "./runtime/drain.ts"
export { AgentElection, type ElectionStrategy } from "./runtime/election/AgentElection.ts"
export type { Access, EngineAddress } from "./engines/EngineAddress.ts"
export { EngineHealth, type EngineReport } from "./engines/EngineHealth.ts"
export { defineEngine } from "./engines/EngineKind.ts"
export type { EngineProblem, EngineSession } from "./engines/EngineSession.ts"
export type { MemberRemover, PartReport } from "./engines/MemberRemover.ts"
export type { AnyEvent, EventKind } from "./runtime/events/AgentEvent.ts"
export { EventLog } from "./runtime/events/EventLog.ts"
export { gather, type Gathered, livingAgents } from "./peers/gather.ts"
export { onReload } from "./runtime/reload/Reloader.ts"
export type { Findings, ProblemSource } from "./runtime/status/ProblemSource.ts"
export { Status } from "./runtime/status/Status.ts"
export { statusField } from "./runtime/status/StatusField.ts"
export { defineTable, type FeatureTables } from "./tables/Table.ts"
