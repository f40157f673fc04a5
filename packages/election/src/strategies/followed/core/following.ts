/** The rules for a non-voting node: which voter's response it trusts, and how long it may wait before it asks again. */
import { quorumSize } from "../../../core/quorumSize.ts"

/** What a voter says about leadership. */
export interface VoterAnswer {
  readonly leader: string | null
  readonly term: number
  readonly quorum: { readonly alive: number; readonly needed: number; readonly present: boolean }
  /** The voter sends a hint at the next change. */
  readonly hints?: boolean
}

type Members = ReadonlyArray<{ readonly id: string; readonly state: string }>

/** Roughly how many questions all followers together put to the voters in a second. */
const questionsPerSecond = 100

/** While nothing changes, each follower waits this long per member between two questions. */
const quietMillisPerMember = 1000
const quietMillisMax = 60_000

/** Whether the voter names a leader and sees a majority. */
export const isSure = ({ leader, quorum }: VoterAnswer): boolean => leader !== null && quorum.present

/**
 * A sure answer wins. Otherwise the newest term wins. Among equals, an answer that names a leader wins, because a voter
 * that is cut off names none.
 */
export const bestAnswer = (answers: ReadonlyArray<VoterAnswer>): VoterAnswer | undefined =>
  answers
    .toSorted(
      (one, other) =>
        Number(isSure(one)) - Number(isSure(other)) ||
        one.term - other.term ||
        Number(one.leader !== null) - Number(other.leader !== null)
    )
    .at(-1)

/**
 * Chooses among answers whose terms are all older than the follower's. If a majority says so, the voters have lost
 * their state and count from the start again. A follower that waited for its old term would know no leader for good.
 */
export const answerAfterReset = (
  answers: ReadonlyArray<VoterAnswer>,
  voters: ReadonlyArray<string>
): VoterAnswer | undefined => (answers.length >= quorumSize(voters.length) ? answers.find(isSure) : undefined)

/** The rest between two rounds of questions. It grows with the number of members that may be asking too. */
export const restMillis = (intervalMillis: number, members: Members): number => {
  const asking = members.filter(({ state }) => state === "alive" || state === "suspect")
  return Math.max(intervalMillis, (1000 * asking.length) / questionsPerSecond)
}

/**
 * How long a follower may skip its questions after this answer, relying on a hint instead. Undefined unless a hint was
 * promised and every voter is alive, in the voter's view and in ours.
 */
export const quietMillis = (
  answer: VoterAnswer,
  voters: ReadonlyArray<string>,
  members: Members
): number | undefined => {
  const alive = new Set(members.filter(({ state }) => state === "alive").map(({ id }) => id))
  const areAllAlive = answer.quorum.alive >= voters.length && voters.every((id) => alive.has(id))
  return answer.hints === true && isSure(answer) && areAllAlive
    ? Math.min(quietMillisMax, alive.size * quietMillisPerMember)
    : undefined
}
