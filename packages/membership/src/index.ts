export { changeKind } from "./members/changeKind.ts"
export { type ClusterKeyring, makeClusterKeyring, type MemberRing } from "./keyring/ClusterKeyring.ts"
export { type KeptKeyring, KeyringFileFailed, openKeyring, type RingKeys } from "./keyring/keyringFile.ts"
export { HeldKey, KeyChange, KeyChangeFailed, KeyId, makeOwnKeyring, type OwnKeyring } from "./keyring/OwnKeyring.ts"
export { HeartbeatMembership } from "./HeartbeatMembership.ts"
export {
  Beat,
  type HeartbeatReply,
  type HeartbeatRequest,
  messageBytesMax,
  PayloadName,
  protocolVersion,
  type Refusal,
  type RefusalReason
} from "./heartbeat/HeartbeatMessage.ts"
export { HeartbeatOptions, HeartbeatOptionsInvalid, type HeartbeatOptionsInput } from "./heartbeat/HeartbeatOptions.ts"
export { type HeartbeatPiggyback, Heartbeats } from "./heartbeat/Heartbeats.ts"
export {
  type HeartbeatHandler,
  HeartbeatTransport,
  type SendOptions,
  TransportError
} from "./heartbeat/HeartbeatTransport.ts"
export {
  JoinFailed,
  type Member,
  Membership,
  type MembershipChange,
  type MembershipChangeKind,
  MemberState,
  Metadata,
  MetadataInvalid,
  NodeId
} from "./Membership.ts"
export { OptionInvalid } from "./platform/options.ts"
export { monotonicMillis, monotonicMillisOf } from "./platform/monotonicMillis.ts"
export { PeerCall } from "./calls/PeerCall.ts"
export { CallFailed, PeerCalls, type PeerStreams, type Question } from "./calls/PeerCalls.ts"
export type { StreamPort, StreamTicket } from "./transport/StreamPort.ts"
export {
  type FailureMeaning,
  PeerUnreachable,
  type PeerReach,
  Reachability,
  type ReachabilityOptions,
  type ReachChange
} from "./Reachability.ts"
export { StaticMembership, type StaticMembershipOptions, type ControlledMembership } from "./StaticMembership.ts"
export { DocumentInvalid, DocumentTooLarge } from "./document/documentCodec.ts"
export { VersionedDocument, type VersionedDocumentOptions } from "./document/VersionedDocument.ts"
export { type Divergence, type Versioned, VersionNotNewer } from "./document/documentCopy.ts"
export { type LoopMetrics, makeLoopMetrics } from "./platform/LoopMetrics.ts"
export {
  AddressInvalid,
  BroadcastRefused,
  type Explanation,
  NotDead,
  type PeerRefusal,
  type PeerRefused,
  type RoundTrip,
  Swim,
  type SwimHealth,
  type SwimNotice,
  type UserMessage
} from "./swim/Swim.ts"
export {
  SwimHeartbeats,
  SwimHeartbeatsInvalid,
  SwimHeartbeatsOptions,
  type SwimHeartbeatsOptionsInput
} from "./heartbeat/SwimHeartbeats.ts"
export { SwimMembership } from "./SwimMembership.ts"
/** Timing and limits of one SWIM node, with all durations in milliseconds. */
export type { SwimOptions as SwimSettings } from "./swim/core/options.ts"
export { SwimOptions, type SwimOptionsInput, SwimOptionsInvalid } from "./swim/SwimOptions.ts"
export {
  SeedUnresolved,
  type SwimStream,
  type SwimStreamHandler,
  SwimTransport,
  type SwimTransportHandler
} from "./swim/SwimTransport.ts"
export { GenerationFileFailed } from "./swim/generationFile.ts"
export { KeyInvalid, KeyIsPrimary, type Keyring, KeyringFull, KeyUnknown } from "./keyring/Keyring.ts"
export { swimKeysMax } from "./members/core/clusterLimits.ts"
