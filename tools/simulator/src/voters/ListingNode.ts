/**
 * An agent whose list of voters changes: it votes and keeps the note while its list says so. As the leader it writes
 * overrides and lists.
 */
import { hearVoter, type NoteLeader, startNoteLeader, writeNote } from "@coterie/election/-/src/note/core/noteLeader.ts"
import {
  answerLeader,
  neverAsked,
  type NoteAnswer,
  type NoteQuestion
} from "@coterie/election/-/src/note/core/noteVoter.ts"
import type { LeaseMessage } from "@coterie/election/-/src/strategies/leasedQuorum/core/leaseMessages.ts"
import { configOf } from "@coterie/election/internal/core/leasedQuorumState"
import { holdsVote, nextVoters, type VoterList, type VoterReport } from "@coterie/election/internal/core/voterList"

import type { Contender } from "../election/Contender.ts"
import { LeasedContender } from "../election/leasedContender.ts"
import { timing } from "../election/run.ts"
import type { NodeContext } from "../World.ts"
import type { Stage } from "./Stage.ts"

/** What the nodes say to each other. */
export type ListingMessage =
  | LeaseMessage
  | { readonly _tag: "NoteAsked"; readonly question: NoteQuestion; readonly version: number }
  | { readonly _tag: "NoteAnswered"; readonly question: NoteQuestion; readonly answer: NoteAnswer }
  | { readonly _tag: "Listed"; readonly list: VoterList }
  | { readonly _tag: "Reported"; readonly report: VoterReport }

/** The note: the name of the overrides in `NoteHistory`, and the list. */
interface Note {
  readonly name: string
  readonly list?: VoterList
}

const noteIn = (text = ""): Note => (text === "" ? { name: "" } : (JSON.parse(text) as Note))
const idsOf = ({ voters }: VoterList) => voters.map(({ id }) => id)

const turnMillis = 250
const reportLastsMillis = 2500

/** The key `folder` of its disk counts the folders that the node has lost; all other keys belong to the folder. */
export class ListingNode implements Contender<ListingMessage> {
  readonly #context: NodeContext<ListingMessage>
  readonly #stage: Stage
  readonly #folder: number
  readonly #reports = new Map<string, VoterReport & { readonly atMillis: number }>()
  #list: VoterList
  #contender: LeasedContender | undefined
  /** Names the timers of the present contender. */
  #starts = 0
  /** The latest term of this node, and the list under which it was won. */
  #won: { readonly list: VoterList; note: NoteLeader } | undefined

  constructor(context: NodeContext<ListingMessage>, nowMillis: number, stage: Stage) {
    this.#context = context
    this.#stage = stage
    this.#folder = context.disk.get("folder") ?? 0
    const stored = stage.without === "listOnDisk" ? undefined : stage.lists[this.#read("list") ?? -1]
    this.#list = stored ?? stage.configured
    this.#follow(nowMillis)
    context.after(context.random.between(0, turnMillis), "turn")
  }

  get token(): number {
    return this.#contender?.token ?? 0
  }

  leadsUntil(): number | undefined {
    return this.#contender?.leadsUntil()
  }

  stepDown(nowMillis: number, to: string | undefined): void {
    this.#contender?.stepDown(nowMillis, to)
  }

  receive(nowMillis: number, from: string, message: ListingMessage): void {
    if (message._tag === "NoteAsked") this.#answer(from, message)
    else if (message._tag === "NoteAnswered") this.#hear(from, message)
    else if (message._tag === "Listed") this.#adopt(message.list)
    else if (message._tag === "Reported") this.#reports.set(from, { ...message.report, atMillis: nowMillis })
    else if (message._tag === "Request" && this.#stage.without === "sameListForVotes") {
      const config = configOf(idsOf(this.#list), timing, this.#list.version)
      this.#contender?.receive(nowMillis, from, { ...message, config })
    } else this.#contender?.receive(nowMillis, from, message)
  }

  timer(nowMillis: number, name: string): void {
    const [start, inner = ""] = name.split(" ")
    if (name === "turn") this.#turn(nowMillis)
    else if (name === "listed") this.#follow(nowMillis)
    else if (Number(start) === this.#starts) this.#contender?.timer(nowMillis, inner)
  }

  get #report(): VoterReport {
    const { id } = this.#context
    const folder = `${id}${this.#stage.without === "voteOfFolder" ? "" : this.#folder}`
    const { founders, keepsOldFile, without } = this.#stage
    const isFounder = without === "onlyFounder" || (without !== "founderVotes" && founders.has(`${id}${this.#folder}`))
    const isConfigured = (this.#folder === 0 || keepsOldFile) && idsOf(this.#list).includes(id)
    const votes = this.#list.version === 0 ? isConfigured : holdsVote(this.#list, id, folder, isFounder)
    return { folder, votes, isFounder }
  }

  #read = (key: string) => this.#context.disk.get(`${this.#folder} ${key}`)
  #sync = (key: string, value: number, done: () => void) => this.#context.sync(`${this.#folder} ${key}`, value, done)

  #adopt(list: VoterList): void {
    if (list.version <= this.#list.version) return
    this.#sync("list", this.#stage.keep(list), () => {
      this.#list = list
      // As in the agent, the election hears of the list a moment after the note does.
      this.#context.after(this.#context.random.between(0, 20), "listed")
      this.#stage.onChange(this.#context.id)
    })
  }

  /** Joins the election, leaves it, or gives it the new list. */
  #follow(nowMillis: number): void {
    const voters = idsOf(this.#list)
    const listVersion = this.#list.version
    if (!this.#report.votes) this.#contender = undefined
    else if (this.#contender !== undefined) this.#contender.relist(nowMillis, voters, listVersion)
    else {
      const start = ++this.#starts
      const context: NodeContext<LeaseMessage> = {
        ...this.#context,
        disk: new Map([["promised", this.#read("promised") ?? 0]]),
        sync: this.#sync,
        after: (millis, name) => this.#context.after(millis, `${start} ${name}`)
      }
      this.#contender = new LeasedContender(context, nowMillis, {
        timing,
        stopMillisMax: 50,
        nameless: false,
        voters,
        listVersion,
        told: (effect, state) => {
          if (effect._tag !== "Lead") return
          const list = this.#stage.lists[state.listVersion] ?? this.#stage.configured
          this.#won = { list, note: startNoteLeader(effect.epoch, state.members) }
        }
      })
    }
  }

  #turn(nowMillis: number): void {
    const context = this.#context
    const { members, random } = context
    context.after(turnMillis, "turn")
    if (this.#list.version === 0 && this.#contender?.backsLeader === true)
      this.#stage.founders.add(`${context.id}${this.#folder}`)
    if (this.#list.version > 0 && random.chance(this.#stage.gossip))
      context.send(random.pick(members), { _tag: "Listed", list: this.#list })
    if (random.chance(0.25)) for (const to of members) context.send(to, { _tag: "Reported", report: this.#report })
    const won = this.#won
    if (won?.note.term !== this.token || nowMillis >= (this.leadsUntil() ?? -Infinity)) return
    if (won.note.question === undefined) won.note = this.#use(won.note, won.list, nowMillis)
    this.#ask()
  }

  /** Uses a list that the note has confirmed, or writes the next list, or an override. */
  #use(leader: NoteLeader, wonUnder: VoterList, nowMillis: number): NoteLeader {
    const { history, onChange, without } = this.#stage
    const { list: stored = wonUnder, name } = noteIn(leader.text)
    history.answered(name, leader.term)
    const mayChange = without === "newTerm" || stored.version === wonUnder.version
    const next = mayChange && !this.#stage.isFrozen ? this.#next(stored, nowMillis) : undefined
    if (next === undefined && stored.version > this.#list.version) this.#announce(stored)
    else if (next !== undefined || this.#context.random.chance(0.3)) {
      if (next !== undefined) onChange(this.#context.id)
      if (next !== undefined && without === "confirmedFirst") this.#announce(next)
      return writeNote(leader, JSON.stringify({ name: history.proposed(name, leader.term), list: next ?? stored }))
    }
    return leader
  }

  #announce(list: VoterList): void {
    for (const to of this.#context.members)
      if (this.#context.random.chance(this.#stage.gossip)) this.#context.send(to, { _tag: "Listed", list })
    this.#adopt(list)
  }

  #next(list: VoterList, nowMillis: number): VoterList | undefined {
    const reports = new Map([...this.#reports].filter(([, { atMillis }]) => nowMillis - atMillis < reportLastsMillis))
    const changes = { leader: this.#context.id, reports, leaving: this.#stage.leaving, votersMax: 9 }
    const voters = nextVoters(list, changes)
    if (voters === undefined) return undefined
    const next = { version: list.version + 1, voters }
    const skipsOne = this.#stage.without === "oneVoterApart" && list.version > 0
    return skipsOne ? { ...next, voters: nextVoters(next, changes) ?? voters } : next
  }

  #ask(): void {
    const { list, note } = this.#won ?? {}
    if (list === undefined || note?.question === undefined) return
    for (const voter of note.voters)
      if (!note.answered.includes(voter))
        this.#context.send(voter, { _tag: "NoteAsked", question: note.question, version: list.version })
  }

  #hear(from: string, answered: { readonly question: NoteQuestion; readonly answer: NoteAnswer }): void {
    const won = this.#won
    if (won === undefined) return
    const before = won.note
    won.note = hearVoter(before, from, answered)
    if (won.note.question === before.question) return
    if (won.note.question === undefined) this.#stage.history.answered(noteIn(won.note.text).name, won.note.term)
    else this.#ask()
  }

  #answer(from: string, { question, version }: { readonly question: NoteQuestion; readonly version: number }): void {
    const { notes, without } = this.#stage
    if (without !== "sameListForNote" && (version !== this.#list.version || !this.#report.votes)) return
    const before = notes[this.#read("note") ?? -1] ?? neverAsked
    const [after, answer] = answerLeader(before, question)
    const reply = () => this.#context.send(from, { _tag: "NoteAnswered", question, answer })
    if (after === before) reply()
    else this.#sync("note", notes.push(after) - 1, reply)
  }
}
