/** The checker's rules for shards with state. A history without state breaks none of them. */
import { eventsOf, type Rule } from "./History.ts"
import { type AnsweredRead, answeredReadsOf, boundOf } from "./reads.ts"

/** A rule that judges each answered read by itself: `problemOf` gives undefined for a good one. */
const forEachRead =
  (problemOf: (read: AnsweredRead) => string | undefined): Rule =>
  ({ events }) =>
    answeredReadsOf(events).flatMap((answered) => {
      const problem = problemOf(answered)
      if (problem === undefined) return []
      const { asked, read } = answered
      const detail = `read ${asked.id} (${asked.level}) of shard ${asked.shard} saw position ${read.seen} at ${read.servedBy}, but ${problem}`
      return { at: asked.at, detail }
    })

const missedCommit = ({ committedBefore, read }: AnsweredRead, seconds: number): string | undefined => {
  const position = committedBefore(seconds)
  return read.seen < position ? `${position} was committed more than ${seconds} s before it began` : undefined
}

const staleRead = forEachRead((answered) => missedCommit(answered, boundOf(answered.asked.level)))

const readBeforeAfter = forEachRead(({ asked: { after = 0 }, read }) =>
  Math.min(read.seen, read.position) < after
    ? `it asked for ${after} or later, and was told ${read.position}`
    : undefined
)

/** `age` is a promise of its own, also at the level `eventual`. */
const wrongAge = forEachRead((answered) => {
  const { age } = answered.read
  return age >= 0 && age <= boundOf(answered.asked.level) ? missedCommit(answered, age) : `its age is ${age} s`
})

const wrongAnswer = forEachRead(({ read }) => {
  if (!read.isIntact) return "the answer is of another read, another shard or a closed copy"
  return read.position <= read.seen ? undefined : `it was told position ${read.position}`
})

/** `behind` is not among them: every `after` of the trial is committed, so one catch-up reaches it. */
const faultCodes = new Set(["catchUpFailed", "noCopy", "timeout", "stopped"])

const wrongRefusal: Rule = ({ events }) =>
  eventsOf(events, "ReadFailed")
    .filter(({ code }) => !faultCodes.has(code))
    .map(({ at, code, detail, id }) => ({ at, detail: `read ${id} failed with ${code}: ${detail}` }))

/**
 * When `run` starts, the state holds every write of every earlier owner, so the database takes none of theirs
 * afterwards.
 */
const staleOwner: Rule = ({ events }) => {
  const commits = eventsOf(events, "Committed")
  return eventsOf(events, "Started").flatMap(({ at, position = Infinity, process, shard, token }) => {
    const missed = commits.find((one) => one.shard === shard && one.token < token && one.position > position)
    if (missed === undefined) return []
    const detail = `shard ${shard} started in ${process} with token ${token} at position ${position}, but token ${missed.token} wrote position ${missed.position}`
    return { at, detail }
  })
}

/** A handler's `catchUp()` applies the write before it. */
const writeNotApplied: Rule = ({ events }, calls) => {
  const positions = new Map(eventsOf(events, "Committed").map(({ id, position }) => [id, position]))
  return calls.flatMap(({ called: { id }, returned }) => {
    const position = positions.get(id) ?? 0
    return returned?.position !== undefined && returned.position < position
      ? {
          at: returned.at,
          detail: `write ${id} has position ${position}, but catchUp() gave ${returned.position}`
        }
      : []
  })
}

/** The rules by name. */
export const stateRules = {
  staleRead,
  readBeforeAfter,
  wrongAge,
  wrongAnswer,
  wrongRefusal,
  staleOwner,
  writeNotApplied
}
