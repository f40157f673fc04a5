/**
 * `LeaderNote` stored on the disks of the voters of a `LeasedQuorumElection`. It survives as long as a majority of
 * those disks does.
 *
 * The rules are in `core/noteVoter.ts` and `core/noteLeader.ts`.
 */
import { Heartbeats, type NodeId, PeerCall, PeerCalls } from "@coterie/membership"
import { keepRunning } from "@coterie/membership/internal/keepRunning"
import { logSeldom } from "@coterie/membership/internal/logSeldom"
import { checkOptions } from "@coterie/membership/internal/options"
import { Deferred, Duration, Effect, Layer, Option, Schema, Stream } from "effect"

import { ChangingVoters, type ListedVoters } from "../leadership/ChangingVoters.ts"
import { LeaderLease, type LeadershipLost } from "../leadership/LeaderLease.ts"
import { hearVoter, lastWritten, type NoteLeader, startNoteLeader, writeNote } from "./core/noteLeader.ts"
import type { NoteQuestion } from "./core/noteVoter.ts"
import { LeaderNote, makeOpenNote } from "./LeaderNote.ts"
import { type NoteFileFailed, openNoteFile, WrittenNote } from "./noteFile.ts"

/** Provides `LeaderNote` from the voters' disks. */
export const VotersNote = {
  /**
   * Stores this voter's copy in `file`, and creates its directory if necessary. A further note needs a `name` of
   * lower-case letters, digits and hyphens, and its own file. Fails with `NoteFileFailed` if the file is damaged.
   */
  layer: (options: {
    readonly file: string
    readonly name?: string | undefined
  }): Layer.Layer<LeaderNote, NoteFileFailed, Heartbeats | PeerCalls> =>
    Layer.effect(LeaderNote, Effect.flatMap(checkOptions("VotersNote", Options, options), make))
}

const Options = Schema.Struct({ file: Schema.String, name: Schema.optionalKey(Schema.String) })
type Options = Parameters<typeof VotersNote.layer>[0]

/**
 * `list` is the version of the leader's list of voters, unless that is 0. The reply is null if the voter could not
 * answer.
 */
const callFor = (name: string | undefined) =>
  PeerCall.make({
    name: name === undefined ? "leader.note" : `leader.note.${name}`,
    request: Schema.Struct({ ...WrittenNote.fields, list: Schema.optionalKey(Schema.Natural) }),
    reply: Schema.Union([
      Schema.TaggedStruct("Keeps", { note: WrittenNote }),
      Schema.TaggedStruct("Taken", {}),
      Schema.TaggedStruct("Refused", { promised: Schema.Int }),
      Schema.Null
    ])
  })

/** A blank voter's request for the leader's text. The reply is null unless the node leads, and has read the note. */
const refillFor = (name: string | undefined) =>
  PeerCall.make({
    name: name === undefined ? "leader.copy" : `leader.copy.${name}`,
    reply: Schema.NullOr(Schema.Struct({ ...WrittenNote.fields, list: Schema.Natural }))
  })

type Refill = NoteQuestion & { readonly list: number }

const leaveUnanswered = (error: unknown) =>
  Effect.as(
    Effect.logWarning("a request for the leader's note failed", error).pipe(logSeldom("note not answered")),
    null
  )

/** Longest pause between two rounds of questions without a majority: while voters are still to be upgraded. */
const pauseMax = Duration.seconds(10)

const longer = (pause: Duration.Duration) => Duration.min(Duration.times(pause, 2), pauseMax)

const warnOfBlanks = ({ answered, voters }: NoteLeader) =>
  Effect.logWarning(
    "the leader is waiting for more voters before it reads its note, because some have no copy of it: they are new, or have lost their files",
    { awaited: voters.filter((voter) => !answered.includes(voter)) }
  ).pipe(logSeldom("note has blank voters"))

/**
 * Serves this node's copy, and returns how a leader asks any voter. A voter answers only a leader with its own version
 * of the list. `written` gives blank voters the text of this node's leadership.
 */
const serveVoter = Effect.fnUntraced(function* (
  { file, name }: Options,
  configured: ListedVoters,
  written: Effect.Effect<Refill | null>
) {
  const noteCall = callFor(name)
  const { intervalMillis, self } = yield* Heartbeats
  const changing = Option.getOrUndefined(yield* Effect.serviceOption(ChangingVoters))
  const calls = yield* PeerCalls
  const own = yield* openNoteFile(file)
  const currentList = () => (changing === undefined ? configured : changing.current())
  const answer = (leader: NodeId, question: NoteQuestion, list: number) =>
    Effect.suspend(() => {
      const listed = currentList()
      return listed?.version === list && listed.ids.includes(leader) ? own.answer(question) : Effect.succeed(null)
    })
  yield* noteCall.serve(
    calls,
    ({ list = 0, ...question }, from) => answer(from, question, list).pipe(Effect.catch(leaveUnanswered)),
    leaveUnanswered
  )

  const refillCall = refillFor(name)
  yield* refillCall.serve(calls, () => written)
  const refillFrom = Effect.fnUntraced(function* (voter: NodeId) {
    const reply = yield* refillCall.call(calls, voter, undefined, { timeout: intervalMillis })
    if (reply !== null) yield* answer(voter, { term: reply.term, number: reply.number, text: reply.text }, reply.list)
  })
  // The next write may be months away. Until then, a blank voter could not stand in for one that fails.
  const refill = Effect.gen(function* () {
    for (let pause = Duration.millis(intervalMillis); own.isBlank(); pause = longer(pause)) {
      const ids = currentList()?.ids ?? []
      if (!ids.includes(self)) return
      const others = ids.filter((id) => id !== self)
      yield* Effect.forEach(others, (id) => Effect.ignore(refillFrom(id)), { concurrency: "unbounded", discard: true })
      yield* Effect.sleep(pause)
    }
  })
  yield* (changing?.changes ?? Stream.succeed(configured)).pipe(
    Stream.switchMap(() => Stream.fromEffect(refill)),
    Stream.runDrain,
    keepRunning("note"),
    Effect.forkScoped
  )

  return (voter: NodeId, question: NoteQuestion, list: number) =>
    voter === self
      ? answer(self, question, list)
      : noteCall.call(calls, voter, list === 0 ? question : { ...question, list }, {
          timeout: intervalMillis
        })
})

const make = Effect.fnUntraced(function* (options: Options) {
  const { configured: ids, intervalMillis, self } = yield* Heartbeats
  const configured = { version: 0, ids }
  let written: Effect.Effect<Refill | null> = Effect.succeed(null)
  const askVoter = yield* serveVoter(
    options,
    configured,
    Effect.suspend(() => written)
  )
  const interval = Duration.millis(intervalMillis)

  const open = Effect.gen(function* () {
    const { check, token, voters: { ids: voters, version } = configured } = yield* LeaderLease
    if (token === undefined) return yield* Effect.die("a leader's note needs an election with fencing tokens")
    let leader = startNoteLeader(token, voters)
    written = Effect.match(check, {
      onFailure: () => null,
      onSuccess: () => {
        const last = lastWritten(leader)
        return last === undefined ? null : { ...last, list: version }
      }
    })

    /** Asks whoever has not answered; returns when the leader has moved on, or everybody has been asked. */
    const askAll = Effect.fnUntraced(function* (question: NoteQuestion) {
      const movedOn = yield* Deferred.make<void>()
      const ask = Effect.fnUntraced(function* (voter: NodeId) {
        const answer = yield* askVoter(voter, question, version)
        if (answer === null) return
        leader = hearVoter(leader, voter, { question, answer })
        if (leader.question !== question) yield* Deferred.succeed(movedOn, undefined)
      })
      const missing = voters.filter((voter) => !leader.answered.includes(voter))
      yield* Effect.raceFirst(
        Deferred.await(movedOn),
        Effect.forEach(missing, (voter) => Effect.ignore(ask(voter)), {
          concurrency: "unbounded",
          discard: true
        })
      )
    })
    const settle: Effect.Effect<void, LeadershipLost> = Effect.gen(function* () {
      let pause = interval
      for (let { question } = leader; question !== undefined; question = leader.question) {
        yield* check
        yield* askAll(question)
        if (leader.question !== question) continue
        if (question.number === 0 && leader.blanks > 0 && Duration.equals(pause, pauseMax)) yield* warnOfBlanks(leader)
        yield* Effect.sleep(pause)
        pause = longer(pause)
      }
    })

    yield* settle
    return yield* makeOpenNote(self, leader.text ?? "", (text) => {
      leader = writeNote(leader, text)
      return settle
    })
  })
  return LeaderNote.of({ open })
})
