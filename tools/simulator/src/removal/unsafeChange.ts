/** The safety rules of a change, written apart from the step function that must keep them. */
import type { GroupMember, MemberChange, MemberRemoval, MembersReading } from "@coterie/election"

/** The rule that this change breaks by what the reading shows; undefined when it is safe. */
export const unsafeChange = (
  change: MemberChange,
  removal: MemberRemoval,
  reading: MembersReading
): string | undefined => {
  const subject = reading.members.find(({ id }) => "member" in change && id === change.member)
  const rules =
    removal.isCancelled === true
      ? cancelRules(change, subject, removal)
      : changeRules(change, subject, removal, reading)
  return Object.entries(rules).find(([, holds]) => !holds)?.[0]
}

type Rules = Readonly<Record<string, boolean>>

const cancelRules = (
  change: MemberChange,
  subject: GroupMember | undefined,
  { replacement }: MemberRemoval
): Rules => ({
  "a cancel only undoes a move, or removes its own learner":
    change._tag === "CancelMove" ||
    (change._tag === "Remove" && subject?.isVoter === false && subject.peerAddress === replacement?.peerAddress)
})

const changeRules = (
  change: MemberChange,
  subject: GroupMember | undefined,
  removal: MemberRemoval,
  reading: MembersReading
): Rules => {
  const isRemoval = change._tag === "Remove"
  const voters = reading.members.filter((member) =>
    member === subject ? change._tag === "Promote" || (member.isVoter && !isRemoval) : member.isVoter
  )
  const fit = voters.filter(({ answers, isCaughtUp }) => answers && isCaughtUp)
  const set = reading.replicaSets?.find(({ name }) => "set" in change && name === change.set)
  return {
    "a majority of the future voters is healthy":
      !(isRemoval || change._tag === "Promote") || 2 * fit.length > voters.length,
    "no voter is down, unless a dead member is removed":
      voters.every(({ answers }) => answers) || (isRemoval && subject?.answers === false),
    "only a healthy member is promoted or made leader": subject === undefined || isRemoval || fit.includes(subject),
    "a move starts from good copies, one at a time":
      set === undefined || (set.goodHolders.length === set.holders.length && !set.isMoving),
    ...(isRemoval ? removalRules(subject, voters, removal, reading) : {})
  }
}

const removalRules = (
  subject: GroupMember | undefined,
  voters: ReadonlyArray<GroupMember>,
  removal: MemberRemoval,
  { leader, replicaSets }: MembersReading
): Rules => {
  const { id } = removal.old
  const { answers: isLiving = false, silentMillis = 0 } = subject ?? {}
  const newcomer = voters.find(({ peerAddress }) => peerAddress === removal.replacement?.peerAddress)
  return {
    "only the old member is removed, and not as the leader": subject?.id === id && leader !== id,
    "a silent member is removed only on the operator's word, and after a while":
      isLiving || (removal.isDead === true && silentMillis >= 5000),
    "a living member goes last": !isLiving || removal.replacement === undefined || newcomer?.isCaughtUp === true,
    "three voters are left": voters.length >= 3 || removal.replacement !== undefined || removal.allowsFewer === true,
    ...dataRules(isLiving, removal, replicaSets)
  }
}

const dataRules = (
  isLiving: boolean,
  { acceptsLoss, old }: MemberRemoval,
  replicaSets: MembersReading["replicaSets"]
): Rules => ({
  "a living member holds nothing": !isLiving || replicaSets?.some(({ holders }) => holders.includes(old.id)) !== true,
  "the loss of a dead member's data is accepted": isLiving || replicaSets === undefined || acceptsLoss === true
})
