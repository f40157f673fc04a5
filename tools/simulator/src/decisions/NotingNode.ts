/** A voter of the leased election that also keeps the leader's note, and writes into it while it leads. */
import { hearVoter, type NoteLeader, startNoteLeader, writeNote } from "@coterie/election/-/src/note/core/noteLeader.ts"
import {
  answerLeader,
  type KeptNote,
  neverAsked,
  type NoteAnswer,
  type NoteQuestion
} from "@coterie/election/-/src/note/core/noteVoter.ts"
import type { LeaseMessage } from "@coterie/election/-/src/strategies/leasedQuorum/core/leaseMessages.ts"

import type { Contender } from "../election/Contender.ts"
import { LeasedContender } from "../election/leasedContender.ts"
import type { SimulatedTiming } from "../election/run.ts"
import type { NodeContext } from "../World.ts"
import type { NoteHistory } from "./NoteHistory.ts"

/** What the nodes say to each other. */
export type NotingMessage =
  | LeaseMessage
  | { readonly _tag: "NoteAsked"; readonly question: NoteQuestion }
  | { readonly _tag: "NoteAnswered"; readonly question: NoteQuestion; readonly answer: NoteAnswer }

/** The rules that a run can leave out, to see what they are for. */
export const leftOutRules = {
  promise: "voters take no text of an earlier leader",
  writeAgain: "a leader writes again what it has found"
}
export type LeftOutRule = keyof typeof leftOutRules

/** What a node needs besides its place in the world. */
export interface NotingOptions {
  readonly timing: SimulatedTiming
  readonly stopMillisMax: number
  readonly history: NoteHistory
  readonly without: LeftOutRule | undefined
  /** What is on the disks: a disk holds numbers, which are places in this list. */
  readonly kept: Array<KeptNote>
}

/** Time between two looks at the note: questions without an answer are asked again. */
const turnMillis = 200

/** A node of the election with the note. */
export class NotingNode implements Contender<NotingMessage> {
  readonly #context: NodeContext<NotingMessage>
  readonly #options: NotingOptions
  readonly #contender: LeasedContender
  #leader: NoteLeader | undefined

  constructor(context: NodeContext<NotingMessage>, nowMillis: number, options: NotingOptions) {
    this.#context = context
    this.#options = options
    this.#contender = new LeasedContender(context, nowMillis, { ...options, nameless: false })
    context.after(context.random.between(0, turnMillis), "note")
  }

  get token(): number {
    return this.#contender.token
  }

  leadsUntil(): number | undefined {
    return this.#contender.leadsUntil()
  }

  stepDown(nowMillis: number, to: string | undefined): void {
    this.#contender.stepDown(nowMillis, to)
  }

  receive(nowMillis: number, from: string, message: NotingMessage): void {
    if (message._tag === "NoteAsked") this.#answer(from, message.question)
    else if (message._tag === "NoteAnswered") this.#hear(from, message)
    else this.#contender.receive(nowMillis, from, message)
  }

  timer(nowMillis: number, name: string): void {
    if (name !== "note") return this.#contender.timer(nowMillis, name)
    this.#context.after(turnMillis, "note")
    if (nowMillis >= (this.leadsUntil() ?? Number.NEGATIVE_INFINITY)) return
    if (this.#leader?.term !== this.token) this.#leader = startNoteLeader(this.token, this.#context.members)
    else if (this.#leader.question === undefined) this.#use(this.#leader)
    this.#ask()
  }

  /** Reads the note, as for somebody who asks, or changes it. */
  #use(leader: NoteLeader): void {
    const { history } = this.#options
    history.answered(leader.text ?? "", leader.term)
    if (this.#context.random.chance(0.2))
      this.#leader = writeNote(leader, history.proposed(leader.text ?? "", leader.term))
  }

  #ask(): void {
    const { answered = [], question } = this.#leader ?? {}
    if (question === undefined) return
    for (const voter of this.#context.members)
      if (!answered.includes(voter)) this.#context.send(voter, { _tag: "NoteAsked", question })
  }

  #hear(from: string, answered: { readonly question: NoteQuestion; readonly answer: NoteAnswer }): void {
    const before = this.#leader
    if (before === undefined) return
    let next = hearVoter(before, from, answered)
    if (this.#options.without === "writeAgain" && before.text === undefined && next.number === 1)
      next = { ...next, question: undefined, text: next.newest.text }
    this.#leader = next
    // Whoever asked for the change is told, though this node may have lost its leadership meanwhile.
    if (next.question === undefined && before.question !== undefined)
      this.#options.history.answered(next.text ?? "", next.term)
    else if (next.question !== before.question) this.#ask()
  }

  #answer(from: string, question: NoteQuestion): void {
    const { kept, without } = this.#options
    const before = kept[this.#context.disk.get("note") ?? -1] ?? neverAsked
    const [after, answer] = answerLeader(before, question)
    const reply = () => this.#context.send(from, { _tag: "NoteAnswered", question, answer })
    if (after === before || (without === "promise" && question.number === 0)) return reply()
    this.#context.sync("note", kept.push(after) - 1, reply)
  }
}
