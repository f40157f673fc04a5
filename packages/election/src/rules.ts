/** The rules of a diagnosis, for an engine's driver. All of it is pure. */
export { quorumSize } from "./core/quorumSize.ts"
export { type Difference, differences, type MemberSettings, type Side } from "./diagnosis/core/differences.ts"
export { formatBytes } from "./diagnosis/core/formatBytes.ts"
export { fewOf, listed, plural } from "./diagnosis/core/names.ts"
export { findingKey, resolve, type Resolved, type ResolveOptions } from "./diagnosis/core/resolve.ts"
export {
  applyRules,
  type Detection,
  type EarlierLook,
  type Rule,
  rule,
  type RuleDeclaration,
  type RuleInfo,
  type RulePage
} from "./diagnosis/core/rule.ts"
export { shellLine, shellWord } from "./diagnosis/core/shellLine.ts"
