/** Reads the embedded group for the diagnosis: each voter says whom it follows, and which write it holds. */
import { type EngineReading, type MemberSilence, type ReplicaCopy, silenceOf } from "@coterie/election"
import type { CallFailed } from "@coterie/membership"
import { Duration, Effect, Schedule } from "effect"

import type { EmbeddedGroup, VoterState } from "../EmbeddedGroup.ts"

/** The voters answer at different moments while writes go on, so a current voter may seem to lag by this many writes. */
const lagMax = 100

interface Answer {
  readonly voter: string
  readonly state?: VoterState
  readonly silence?: MemberSilence
}

/** Returns within `timeout`. The members have no host, because each stands for a machine of its own. */
export const inspectEmbedded = Effect.fnUntraced(function* (
  embedded: EmbeddedGroup["Service"],
  group: string,
  timeout: Duration.Duration
) {
  const ask = (voter: string) =>
    Effect.match(embedded.stateOf(voter, Duration.min(timeout, embedded.options.answerTimeout)), {
      onSuccess: (state): Answer => ({ voter, state }),
      onFailure: (error): Answer => ({ voter, silence: causeOf(error) })
    })
  const askAll = Effect.forEach(embedded.voters, ask, { concurrency: "unbounded" })
  const [took, first] = yield* Effect.timed(askAll)
  if (isSettled(first)) return readingOf(group, first)
  // Voters disagree for a moment during each handover, which is no fault.
  const settled = yield* askAll.pipe(
    Effect.repeat({ until: isSettled, schedule: Schedule.spaced("100 millis") }),
    Effect.timeoutOrElse({ duration: Duration.subtract(timeout, took), orElse: () => Effect.succeed(first) })
  )
  return readingOf(group, settled)
})

const causeOf = ({ kind, message }: CallFailed): MemberSilence =>
  kind === "timeout" ? { cause: "timedOut", detail: message } : silenceOf(message)

const statesOf = (answers: ReadonlyArray<Answer>) => answers.flatMap(({ state }) => state ?? [])

const isSettled = (answers: ReadonlyArray<Answer>): boolean => {
  const leaders = new Set(statesOf(answers).map(({ leader }) => leader))
  return leaders.size === 1 && !leaders.has(null)
}

const readingOf = (name: string, answers: ReadonlyArray<Answer>): EngineReading => {
  const [newest] = statesOf(answers)
    .filter(({ leader }) => leader !== null)
    .toSorted((a, b) => b.term - a.term)
  const leader = newest?.leader ?? undefined
  const written = answers.find(({ voter }) => voter === leader)?.state?.index ?? 0
  const replicaOf = ({ state, voter: member }: Answer): ReplicaCopy => {
    const replica = { member, canLead: true }
    if (state === undefined) return { ...replica, state: "down" }
    if ((state.leader ?? undefined) !== leader)
      return { ...replica, state: "cutOff", follows: state.leader ?? undefined }
    return { ...replica, state: written - state.index > lagMax ? "behind" : "current" }
  }
  return {
    members: answers.map(({ silence, voter }) => ({ name: voter, silence })),
    groups: [{ kind: "group", name, rule: "quorum", leader, copies: answers.map(replicaOf) }],
    findings: [],
    unchecked: []
  }
}
