/**
 * `LeaderNote` stored on the disks of the voters of a `LeasedQuorumElection`. It survives as long as a majority of
 * those disks does.
 *
 * The rules are in `core/noteVoter.ts` and `core/noteLeader.ts`.
 */
import { Heartbeats, type NodeId, PeerCall, PeerCalls } from "@coterie/membership"
import { logSeldom } from "@coterie/membership/internal/logSeldom"
import { checkOptions } from "@coterie/membership/internal/options"
import { Deferred, Duration, Effect, Layer, Option, Schema } from "effect"

import { ChangingVoters, type ListedVoters } from "../leadership/ChangingVoters.ts"
import { LeaderLease, type LeadershipLost } from "../leadership/LeaderLease.ts"
import { hearVoter, startNoteLeader, writeNote } from "./core/noteLeader.ts"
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

const leaveUnanswered = (error: unknown) =>
  Effect.as(
    Effect.logWarning("a request for the leader's note failed", error).pipe(logSeldom("note not answered")),
    null
  )

/** Longest pause between two rounds of questions without a majority: while voters are still to be upgraded. */
const pauseMax = Duration.seconds(10)

/**
 * Serves this node's copy, and returns how a leader asks any voter. A voter answers only a leader with its own version
 * of the list.
 */
const serveVoter = Effect.fnUntraced(function* ({ file, name }: Options, configured: ListedVoters) {
  const noteCall = callFor(name)
  const { intervalMillis, self } = yield* Heartbeats
  const changing = Option.getOrUndefined(yield* Effect.serviceOption(ChangingVoters))
  const calls = yield* PeerCalls
  const own = yield* openNoteFile(file)
  const answer = (leader: NodeId, question: NoteQuestion, list: number) =>
    Effect.suspend(() => {
      const listed = changing === undefined ? configured : changing.current()
      return listed?.version === list && listed.ids.includes(leader) ? own.answer(question) : Effect.succeed(null)
    })
  yield* noteCall.serve(
    calls,
    ({ list = 0, ...question }, from) => answer(from, question, list).pipe(Effect.catch(leaveUnanswered)),
    leaveUnanswered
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
  const askVoter = yield* serveVoter(options, configured)
  const interval = Duration.millis(intervalMillis)

  const open = Effect.gen(function* () {
    const { check, token, voters: { ids: voters, version } = configured } = yield* LeaderLease
    if (token === undefined) return yield* Effect.die("a leader's note needs an election with fencing tokens")
    let leader = startNoteLeader(token, voters)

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
        yield* Effect.sleep(pause)
        pause = Duration.min(Duration.times(pause, 2), pauseMax)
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
