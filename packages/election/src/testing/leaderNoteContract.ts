/** What every layer of `LeaderNote` must do. Run each case over a fresh world. */
import { broken, type ContractCase, expect } from "@coterie/membership/testing"
import { Context, Deferred, Effect, Fiber, Option, type Scope, Stream } from "effect"

import type { OpenNote } from "../note/LeaderNote.ts"

/** Leaders of one election, one after the other, and the note that they hand on. */
export class LeaderNoteWorld extends Context.Service<
  LeaderNoteWorld,
  {
    /** Lets another leader begin, after the one before has lost its leadership, and opens its note. */
    readonly nextLeader: Effect.Effect<OpenNote, never, Scope.Scope>
  }
>()("@coterie/election/testing/leaderNoteContract/LeaderNoteWorld") {}

const nextLeader = Effect.flatMap(LeaderNoteWorld, (world) => world.nextLeader)

const write = (note: OpenNote, text: string) =>
  Effect.mapError(
    note.change(() => Effect.succeed(text)),
    ({ message }) => broken("the text to be written", message)
  )

const expectText = Effect.fnUntraced(function* (note: OpenNote, expected: string) {
  const text = Option.getOrUndefined(yield* Stream.runHead(note.texts))
  yield* expect(text === expected, `the text ${expected.slice(0, 50)}`, text?.slice(0, 50))
})

/** The contract of `LeaderNote`. */
export const leaderNoteContract: ReadonlyArray<ContractCase<LeaderNoteWorld>> = [
  {
    name: "a note is empty at first, and each leader finds what the one before wrote last",
    run: Effect.gen(function* () {
      const first = yield* nextLeader
      yield* expectText(first, "")
      yield* write(first, "one")
      yield* write(first, "two")
      yield* expectText(yield* nextLeader, "two")
      const third = yield* nextLeader
      yield* expectText(third, "two")
      yield* write(third, "three")
      yield* expectText(yield* nextLeader, "three")
    })
  },
  {
    name: "a text of 32768 bytes is kept as it is, whatever characters it has",
    run: Effect.gen(function* () {
      const long = `"\\\n'; -- ключ 鍵${"x".repeat(32_747)}`
      yield* expect(new TextEncoder().encode(long).length === 32_768, "32768 bytes", long.length)
      yield* write(yield* nextLeader, long)
      yield* expectText(yield* nextLeader, long)
    })
  },
  {
    name: "changes at the same time build on each other",
    run: Effect.gen(function* () {
      const note = yield* nextLeader
      const letters = ["a", "b", "c", "d", "e"]
      const append = (letter: string) => note.change((text) => Effect.succeed(`${text}${letter}`))
      yield* Effect.forEach(letters, append, { concurrency: "unbounded", discard: true }).pipe(
        Effect.mapError(({ message }) => broken("all changes to be made", message))
      )
      const found = Option.getOrElse(yield* Stream.runHead((yield* nextLeader).texts), () => "")
      yield* expect(found.split("").toSorted().join("") === letters.join(""), "every letter once", found)
    })
  },
  {
    name: "a change that fails leaves the text as it was",
    run: Effect.gen(function* () {
      const note = yield* nextLeader
      yield* write(note, "one")
      const failure = yield* Effect.flip(note.change(() => Effect.fail("boom" as const))).pipe(
        Effect.mapError(() => broken("boom", "success"))
      )
      yield* expect(failure === "boom", "boom", String(failure))
      yield* expectText(note, "one")
    })
  },
  {
    name: "a change goes on when its caller gives up",
    run: Effect.gen(function* () {
      const note = yield* nextLeader
      const begun = yield* Deferred.make<void>()
      const goOn = yield* Deferred.make<void>()
      const next = Deferred.succeed(begun, undefined).pipe(Effect.andThen(Deferred.await(goOn)), Effect.as("one"))
      const caller = yield* Effect.forkChild(note.change(() => next))
      yield* Deferred.await(begun)
      yield* Fiber.interrupt(caller)
      yield* Deferred.succeed(goOn, undefined)
      yield* Stream.runHead(Stream.filter(note.texts, (text) => text === "one"))
      yield* expectText(yield* nextLeader, "one")
    })
  },
  {
    name: "a leader that lost its leadership changes nothing any more",
    run: Effect.gen(function* () {
      const first = yield* nextLeader
      yield* write(first, "one")
      const second = yield* nextLeader
      const outcome = yield* Effect.result(first.change(() => Effect.succeed("late")))
      yield* expect(outcome._tag === "Failure", "LeadershipLost", outcome._tag)
      yield* expectText(second, "one")
      yield* write(second, "two")
      yield* expectText(yield* nextLeader, "two")
    })
  }
]
