/**
 * Which peers a non-leader queries in a round. Under a stable leader the responses don't change, so it queries less
 * often.
 */
import { isLive } from "../../../leadership/core/liveness.ts"
import { activeGrant } from "./leaseAcceptor.ts"
import type { LeasedQuorumState } from "./leasedQuorumState.ts"

/** Whether to ask this member now. Each is asked at least every third round, and every round once a renewal is missing. */
export const needsQuery = (state: LeasedQuorumState, id: string, nowMillis: number): boolean => {
  const { deadAfterMillis, heartbeatMillis, leaseMillis } = state.timing
  // Half a round more allows for late timers and answers.
  const rounds = (count: number): number => (count + 0.5) * heartbeatMillis
  const own = activeGrant(state.acceptor, nowMillis)
  const report = state.peers.get(id)
  if (own?.established !== true || report?.grant?.epoch !== own.epoch) return true
  const contact = state.contacts.get(id)
  const isDoubled = report.rival !== undefined || contact?.process.rival !== undefined
  if (isDoubled || !report.seesQuorum) return true

  const renewedAtMillis = own.expiresAtMillis - leaseMillis
  const missesRenewal = nowMillis - renewedAtMillis >= rounds(1)
  const isOld = nowMillis - report.answeredAtMillis >= rounds(2)
  const runsOut = report.grant.expiresAtMillis <= nowMillis + rounds(1)
  // One lost question must not make a member look dead.
  const hasTwoTries = isLive(contact, nowMillis + rounds(2), deadAfterMillis)
  return missesRenewal || isOld || runsOut || !hasTwoTries
}
