import { keepRunning } from "@coterie/membership/internal/keepRunning"
import { Effect, Schema, Stream } from "effect"

import { Election } from "../Election.ts"
import { NoLeader } from "../leadership/askLeader.ts"
import { LeadershipLost } from "../leadership/LeaderLease.ts"
import { onAnyLeader } from "../leadership/preferWorkers.ts"
import type { LeaderNote, OpenNote } from "./LeaderNote.ts"

/** Includes a write to the voters' disks. */
export const writeTimeout = "3 seconds"

const isLost = Schema.is(LeadershipLost)

/** Opens the note whenever this node leads. Returns a function that changes it, which only the leader can do. */
export const holdNote = Effect.fnUntraced(function* (
  { open }: LeaderNote["Service"],
  onText: (text: string) => Effect.Effect<void>
) {
  const election = yield* Election
  let held: OpenNote | undefined
  const lead = Effect.gen(function* () {
    const note = yield* open
    yield* Effect.addFinalizer(() => Effect.sync(() => (held = undefined)))
    held = note
    yield* Stream.runForEach(note.texts, onText)
  })
  yield* election
    .whileLeader(lead)
    .pipe(onAnyLeader, Effect.ignore, Effect.forever, keepRunning("document"), Effect.forkScoped)

  const noLeader = (detail: string) => Effect.fail(new NoLeader({ detail: `${election.self} ${detail}` }))
  return Effect.fnUntraced(function* <E>(next: (text: string) => Effect.Effect<string, E>) {
    if (held === undefined || !(yield* election.isLeader)) return yield* noLeader("does not lead, or is not ready yet")
    return yield* held.change(next).pipe(
      Effect.catchIf(isLost, () => noLeader("lost leadership; the change may have been stored")),
      Effect.timeoutOrElse({ duration: writeTimeout, orElse: () => noLeader("has not stored the latest change yet") })
    )
  })
})
