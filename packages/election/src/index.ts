export {
  abilitiesFor,
  AlreadyLeader,
  type ConsensusCapabilities,
  ConsensusError,
  ConsensusGroups,
  type EngineAbilities,
  type GroupStatus,
  type InspectOptions,
  NotEligible,
  NotLeader,
  ProtocolViolation,
  type Replica,
  type ReplicaReachability,
  type ReadableState,
  type ReadRttRows,
  type RttRows,
  type SkippedRecord,
  StaleTerm,
  type StepDown,
  type StepDownOptions,
  TimedOut,
  type TransferOutcome,
  TransferInProgress,
  Unauthorized,
  Unavailable,
  UnknownGroup,
  UnknownTarget,
  Unsupported
} from "./ConsensusGroups.ts"
export {
  type TransferSteps,
  handOver,
  type HandOver,
  transferLeadership,
  type SentFailure,
  type StepDownWish,
  type TransferWish
} from "./engine/transferLeadership.ts"
export { silenceOf } from "./engine/core/silenceOf.ts"
export {
  EngineMember,
  EngineReading,
  Finding,
  MemberSilence,
  ReplicaCopy,
  ReplicaGroup,
  SilenceCause,
  Unchecked
} from "./EngineReading.ts"
export { FilePromiseStore } from "./FilePromiseStore.ts"
export { openStore } from "./lead/openStore.ts"
export { askLeader, NoLeader } from "./leadership/askLeader.ts"
export { campaign } from "./leadership/campaign.ts"
export { watchConfigs } from "./leadership/configPiggyback.ts"
export {
  type ClusterLeader,
  type ExplainedLeadership,
  LeaderHandOver,
  makeClusterLeader
} from "./leadership/clusterLeader.ts"
export { combineGroups } from "./engine/combineGroups.ts"
export { answerFollowers } from "./follower/answerFollowers.ts"
export { FollowedElection, type FollowOptions } from "./FollowedElection.ts"
export { FencedOut, fenced, type FencedResource, memoryFence } from "./fence/fenced.ts"
export { HeartbeatLeaseTransport } from "./HeartbeatLeaseTransport.ts"
export { LeaderNote, type OpenNote } from "./LeaderNote.ts"
export { NoteFileFailed } from "./note/noteFile.ts"
export { StoreNote } from "./StoreNote.ts"
export { VotersNote } from "./VotersNote.ts"
export { LeasedQuorumElection } from "./LeasedQuorumElection.ts"
export { LeasedQuorumOptions } from "./LeasedQuorumOptions.ts"
export { type Lease } from "./core/leaseContenderState.ts"
export {
  LeadershipExplanation,
  LeadershipRule,
  MemberStanding,
  StandingReason
} from "./LeadershipExplanation.ts"
export { LeaseElection } from "./LeaseElection.ts"
export { LeaseElectionOptions } from "./LeaseElectionOptions.ts"
export {
  type Holder,
  type LeaseNote,
  type LeaseNotes,
  LeaseStore,
  LeaseStoreError,
  type NoteChange,
  type TakeOver
} from "./LeaseStore.ts"
export { type LeaseHandlers, LeaseTransport } from "./LeaseTransport.ts"
export { PromiseStore, PromiseStoreFailed } from "./PromiseStore.ts"
export {
  mayServeRead,
  type ReadDemand,
  replicaAgeMillis,
  type ReplicaProgress
} from "./reads/core/readGate.ts"
export { type ReadLevel, stalenessMillisOf } from "./reads/core/readLevel.ts"
export { layerSuspendClock, leaseNowMillis, leaseTimeReader, SuspendClock } from "./SuspendClock.ts"
export { SqlitePromiseStore } from "./SqlitePromiseStore.ts"
export { ChangingVoters, type ListedVoters } from "./ChangingVoters.ts"
export { Election, type Leadership, NotLeading, type Quorum, TransferRefused } from "./Election.ts"
export { LeaderLease, LeadershipLost } from "./LeaderLease.ts"
export {
  InMemoryGroups,
  type InMemoryGroupsOptions,
  type ScriptedTransfer,
  type TransferRecord
} from "./InMemoryGroups.ts"
export { QuorumElection, QuorumElectionOptions } from "./QuorumElection.ts"
export { type LeaderWork, type LeaderWorkOptions, makeLeaderWork } from "./leadership/whileLeader.ts"
export {
  type ChangeOutcome,
  GroupMembers,
  MembersUnreadable,
  type MembersView,
  type StartCommand
} from "./GroupMembers.ts"
export { checkRemoval, type RemovalCheck } from "./members/core/checkRemoval.ts"
export { findNewcomer, type MemberRemoval } from "./members/core/MemberRemoval.ts"
export {
  type GroupMember,
  type MemberChange,
  type MembersReading,
  type Newcomer,
  type ReplicaSet
} from "./members/core/MembersReading.ts"
export { nextRemovalStep, type RemovalStep } from "./members/core/nextRemovalStep.ts"
export { type Blocker } from "./members/core/removalBlockers.ts"
