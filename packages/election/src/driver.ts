/** `@coterie/election/driver`: the parts that the drivers of engines share. The ports are in the main entry point. */
export { type Silence, within } from "./engines/EngineHttp.ts"
export { goDurationMillis } from "./engines/core/goDuration.ts"
export { failureReason } from "./engines/failureReason.ts"
export {
  accepted,
  membersOver,
  noLeader,
  type Observation,
  type ObservedMember,
  type Unreadable,
  unsupported,
  untilCaughtUp
} from "./engines/members/MembersDriver.ts"
export type { ReplicaMove } from "./engines/members/core/MembersReading.ts"
export { expectName } from "./engines/expectName.ts"
export { count, EngineTls } from "./engines/optionFields.ts"
export { Validity } from "./engines/raft/Validity.ts"
export { readPeerChain } from "./engines/raft/certificates.ts"
export type { PeerFacts } from "./engines/raft/core/RaftFacts.ts"
export { during, type Reason } from "./engines/transferLeadership.ts"
export { withCheckedOptions } from "./engines/withCheckedOptions.ts"
export { withStatuses } from "./engines/withStatuses.ts"
