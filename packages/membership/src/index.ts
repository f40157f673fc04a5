export { changeKind } from "./members/changeKind.ts"
export { type ClusterKeyring, makeClusterKeyring, type MemberRing } from "./ClusterKeyring.ts"
export { type KeptKeyring, KeyringFileFailed, openKeyring, type RingKeys } from "./keyring/keyringFile.ts"
export {
  HeldKey,
  KeyChange,
  KeyChangeFailed,
  KeyId,
  makeOwnKeyring,
  type OwnKeyring
} from "./keyring/OwnKeyring.ts"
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
export { HeartbeatOptions, HeartbeatOptionsInvalid, type HeartbeatOptionsInput } from "./HeartbeatOptions.ts"
export { type HeartbeatPiggyback, type HeartbeatRider, Heartbeats } from "./Heartbeats.ts"
export {
  type HeartbeatHandler,
  HeartbeatTransport,
  type SendOptions,
  TransportError
} from "./HeartbeatTransport.ts"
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
export { PeerCall } from "./PeerCall.ts"
export { CallFailed, PeerCalls, type PeerStreams, type Question } from "./PeerCalls.ts"
export type { StreamPort, StreamTicket } from "./transport/StreamPort.ts"
export {
  type FailureMeaning,
  PeerUnreachable,
  type PeerReach,
  Reachability,
  type ReachabilityOptions,
  type ReachChange
} from "./Reachability.ts"
export {
  StaticMembership,
  type StaticMembershipOptions,
  type ControlledMembership
} from "./StaticMembership.ts"
export { DocumentInvalid, DocumentTooLarge } from "./document/documentCodec.ts"
export { VersionedDocument, type VersionedDocumentOptions } from "./VersionedDocument.ts"
export { type Divergence, type Versioned, VersionNotNewer } from "./document/documentCopy.ts"
export { type LoopMetrics, makeLoopMetrics } from "./LoopMetrics.ts"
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
} from "./Swim.ts"
export {
  SwimHeartbeats,
  SwimHeartbeatsInvalid,
  SwimHeartbeatsOptions,
  type SwimHeartbeatsOptionsInput
} from "./SwimHeartbeats.ts"
export { SwimMembership } from "./SwimMembership.ts"
export type { SwimOptions as SwimSettings } from "./core/swim/options.ts"
export { SwimOptions, type SwimOptionsInput, SwimOptionsInvalid } from "./SwimOptions.ts"
export {
  SeedUnresolved,
  type SwimStream,
  type SwimStreamHandler,
  SwimTransport,
  type SwimTransportHandler
} from "./SwimTransport.ts"
export { GenerationFileFailed } from "./swim/generationFile.ts"
export {
  KeyInvalid,
  KeyIsPrimary,
  type Keyring,
  KeyringFull,
  KeyUnknown,
  swimKeysMax
} from "./keyring/Keyring.ts"
