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
  transferLeadership,
  type SentFailure,
  type StepDownWish,
  type TransferWish
} from "./engines/transferLeadership.ts"
export { silenceOf } from "./engines/core/silenceOf.ts"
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
export { FilePromiseStore } from "./strategies/leasedQuorum/FilePromiseStore.ts"
export { openStore } from "./lead/openStore.ts"
export { askLeader, NoLeader } from "./leadership/askLeader.ts"
export { campaign } from "./leadership/campaign.ts"
export { leaderTask } from "./leadership/leaderTask.ts"
export { watchConfigs } from "./leadership/configPiggyback.ts"
export {
  type ClusterLeader,
  type ExplainedLeadership,
  LeaderHandOver,
  makeClusterLeader
} from "./leadership/clusterLeader.ts"
export { combineGroups } from "./engines/combineGroups.ts"
export { answerFollowers } from "./strategies/followed/answerFollowers.ts"
export { FollowedElection, type FollowOptions } from "./strategies/followed/FollowedElection.ts"
export { FencedOut, fenced, type FencedResource, memoryFence } from "./fence/fenced.ts"
export { HeartbeatLeaseTransport } from "./strategies/leasedQuorum/HeartbeatLeaseTransport.ts"
export { LeaderDocument, type LeaderDocumentOptions } from "./note/LeaderDocument.ts"
export { LeaderNote, type OpenNote } from "./note/LeaderNote.ts"
export { NoteFileFailed } from "./note/noteFile.ts"
export { StoreNote } from "./note/StoreNote.ts"
export { VotersNote } from "./note/VotersNote.ts"
export { LeasedQuorumElection } from "./strategies/leasedQuorum/LeasedQuorumElection.ts"
export { LeasedQuorumOptions } from "./strategies/leasedQuorum/LeasedQuorumOptions.ts"
export {
  LeadershipExplanation,
  LeadershipRule,
  MemberStanding,
  StandingReason
} from "./leadership/LeadershipExplanation.ts"
export { LeaseElection } from "./strategies/lease/LeaseElection.ts"
export { LeaseElectionOptions } from "./strategies/lease/LeaseElectionOptions.ts"
export {
  type Holder,
  type Lease,
  type LeaseNote,
  type LeaseNotes,
  LeaseStore,
  LeaseStoreError,
  type NoteChange,
  type TakeOver
} from "./stores/LeaseStore.ts"
export { type LeaseHandlers, LeaseTransport } from "./strategies/leasedQuorum/LeaseTransport.ts"
export type { VotedUnder } from "./strategies/leasedQuorum/core/votedUnder.ts"
export { PromiseStore, PromiseStoreFailed } from "./strategies/leasedQuorum/PromiseStore.ts"
export { mayServeRead, type ReadDemand, replicaAgeMillis, type ReplicaProgress } from "./engines/reads/core/readGate.ts"
export { type ReadLevel, stalenessMillisOf } from "./engines/reads/core/readLevel.ts"
export { leaseNowMillis, leaseTimeReader, SuspendClock } from "./leadership/SuspendClock.ts"
export { SqlitePromiseStore } from "./strategies/leasedQuorum/SqlitePromiseStore.ts"
export { ChangingVoters, type ListedVoters } from "./leadership/ChangingVoters.ts"
export { Election, type Leadership, NotLeading, type Quorum, TransferRefused } from "./Election.ts"
export {
  type EarlierGrants,
  type Grants,
  LeaderLease,
  LeadershipLost,
  type RunningGrants,
  type StopRecord
} from "./leadership/LeaderLease.ts"
export {
  InMemoryGroups,
  type InMemoryGroupsOptions,
  type ScriptedTransfer,
  type TransferRecord
} from "./engines/InMemoryGroups.ts"
export { type LeaderWork, type LeaderWorkOptions, makeLeaderWork } from "./leadership/whileLeader.ts"
export {
  type ChangeOutcome,
  type CopiedFlag,
  GroupMembers,
  MembersUnreadable,
  type MembersView,
  type ReplicaCommand,
  type StartCommand,
  type StorageReading
} from "./GroupMembers.ts"
export { checkRemoval, type RemovalCheck } from "./engines/members/core/checkRemoval.ts"
export { findNewcomer, type MemberRemoval } from "./engines/members/core/MemberRemoval.ts"
export {
  type GroupMember,
  type MemberChange,
  type MembersReading,
  type Newcomer,
  type ReplicaSet
} from "./engines/members/core/MembersReading.ts"
export { nextRemovalStep, type RemovalStep } from "./engines/members/core/nextRemovalStep.ts"
export { type Blocker } from "./engines/members/core/removalBlockers.ts"
export type { ShardCounts } from "./leadership/ShardCounts.ts"
