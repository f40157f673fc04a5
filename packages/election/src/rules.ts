/** The rules of a diagnosis, and of a change of members. All of it is pure. */
export { quorumSize } from "./core/quorumSize.ts"
export { type Difference, differences, type MemberSettings, type Side } from "./engines/diagnosis/core/differences.ts"
export { formatBytes } from "./engines/diagnosis/core/formatBytes.ts"
export { driverIdOf, groupName } from "./engines/diagnosis/core/groupNames.ts"
export { possibleSuccessors, settled, whyMayNotLead, whyPassedOver } from "./engines/diagnosis/core/mayLead.ts"
export { fewOf, listed, plural } from "./engines/diagnosis/core/names.ts"
export { findingKey, resolve, type Resolved, type ResolveOptions } from "./engines/diagnosis/core/resolve.ts"
export {
  applyRules,
  type Detection,
  type EarlierLook,
  type Rule,
  rule,
  type RuleDeclaration,
  type RuleInfo,
  type RulePage
} from "./engines/diagnosis/core/rule.ts"
export { shellLine, shellWord } from "./engines/diagnosis/core/shellLine.ts"
export { nodeOfReplica, replicaName } from "./engines/members/core/replicaNames.ts"
export { nextAdditionStep, nextRemovalStep } from "./engines/members/core/nextRemovalStep.ts"
export { describeExpiry, expiryLevels, expiryOf } from "./engines/raft/core/expiry.ts"
export { peerCertificateRules } from "./engines/raft/core/rules/peerCertificates.ts"
