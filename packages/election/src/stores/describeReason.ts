import type { ProtocolViolation, TimedOut, Unauthorized, Unavailable } from "../ConsensusGroups.ts"

/**
 * Why a call to a lease store failed. The errors' own messages speak of an engine and of credentials, and neither need
 * be involved.
 */
export const describeReason = (reason: ProtocolViolation | TimedOut | Unauthorized | Unavailable): string => {
  switch (reason._tag) {
    case "TimedOut":
      return reason.message
    case "Unauthorized":
      return `access was refused: ${reason.detail}`
    case "Unavailable":
      return `the store is unavailable: ${reason.detail}`
    case "ProtocolViolation":
      return `unexpected response from the store: ${reason.detail}`
  }
}
