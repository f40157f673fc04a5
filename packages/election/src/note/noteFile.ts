/** A voter's copy of the leader's note (a replicated register), in a small file that is replaced atomically. */
import { readFile } from "node:fs/promises"

import { replaceFile } from "@coterie/membership/internal/replaceFile"
import { Effect, Schema, Semaphore } from "effect"

import {
  answerLeader,
  isBlank,
  type KeptNote,
  neverAsked,
  type NoteAnswer,
  type NoteQuestion
} from "./core/noteVoter.ts"

/** The file with the leader's note could not be read or written; without it this node keeps no note. */
export class NoteFileFailed extends Schema.TaggedError<NoteFileFailed>()("NoteFileFailed", {
  path: Schema.String,
  cause: Schema.Defect()
}) {
  override get message(): string {
    return `the leader's note at ${this.path}: ${this.cause instanceof Error ? this.cause.message : String(this.cause)}`
  }
}

const Count = Schema.Int.check(Schema.isGreaterThanOrEqualTo(0))
/** A note as voters send it. */
export const WrittenNote = Schema.Struct({ term: Count, number: Count, text: Schema.String })
const Content = Schema.fromJsonString(Schema.Struct({ promised: Count, ...WrittenNote.fields }))
const decode = Schema.decodeUnknownSync(Content)

/** The voter of this node. */
export interface NoteVoter {
  /** Answers a leader, after any change has reached the disk. */
  answer(question: NoteQuestion): Effect.Effect<NoteAnswer, NoteFileFailed>
  isBlank(): boolean
}

/** Opens the file, which need not exist. Fails when it is damaged, since it may have held the only remaining copy. */
export const openNoteFile = Effect.fnUntraced(function* (path: string) {
  const attempt = <A>(run: () => Promise<A>) =>
    Effect.tryPromise({ try: run, catch: (cause) => new NoteFileFailed({ path, cause }) })
  const mutex = yield* Semaphore.make(1)
  let kept = yield* attempt(() => read(path))
  return {
    isBlank: () => isBlank(kept),
    answer: Effect.fnUntraced(
      function* (question) {
        const [next, answer] = answerLeader(kept, question)
        if (next !== kept) yield* attempt(() => replaceFile(path, `${JSON.stringify(next)}\n`))
        kept = next
        return answer
      },
      mutex.withPermits(1),
      Effect.uninterruptible
    )
  } satisfies NoteVoter
})

const read = async (path: string): Promise<KeptNote> => {
  try {
    return decode(await readFile(path, "utf8"))
  } catch (cause) {
    if (cause instanceof Error && "code" in cause && cause.code === "ENOENT") return neverAsked
    throw cause
  }
}
