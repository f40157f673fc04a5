/**
 * The leader's side of the note protocol. It finds the newest text among a majority, rewrites it under its own term,
 * and only then relies on it.
 *
 * Suppose that the leader a writes "drain n4", reaches only its own disk, and crashes. b takes over, reads b and c, and
 * tells an operator that no node is draining. Later c takes over and reads a and c. Without the rewrite, a's text would
 * be the newest, and the drain would appear after all. But b has rewritten what it found under its higher term, so c
 * prefers that.
 *
 * A voter without any text is _blank_: it is new or has lost its file, and cannot tell which. Suppose that a and b have
 * confirmed a text, and b loses its file. A leader that read only b and c would miss that text. So it reads on until
 * the voters that have not responded, together with the blank ones, are no majority. At most a minority counts as
 * blank, because no text is promised to survive a greater loss. So a new cluster needs a response from every voter.
 *
 * What must hold: a text that a majority has confirmed is never lost. Once a majority has confirmed a leader's rewrite,
 * an earlier text that this leader did not find never appears. One request is open at a time, and the shell resends it
 * to the voters that have not responded until a majority has. `noteVoter.ts` has the voter's side.
 */
import { quorumSize } from "../../core/quorumSize.ts"
import { isBlank, isNewer, neverAsked, type NoteAnswer, type NoteQuestion, type WrittenNote } from "./noteVoter.ts"

/** What a leader knows of its note. */
export interface NoteLeader {
  readonly term: number
  readonly voters: ReadonlyArray<string>
  /** Number of the last question of this term. */
  readonly number: number
  /** What to ask of the voters that have not answered; undefined when there is nothing to ask. */
  readonly question: NoteQuestion | undefined
  /** Voters that answered the question. */
  readonly answered: ReadonlyArray<string>
  /** How many voters were blank when this leader read their notes. */
  readonly blanks: number
  /** The newest text that a voter told of. */
  readonly newest: WrittenNote
  /** The text that counts, as a majority has it on disk; undefined until that is known. Empty for none. */
  readonly text: string | undefined
}

/** A leader that begins a term. */
export const startNoteLeader = (term: number, voters: ReadonlyArray<string>): NoteLeader => ({
  term,
  voters: [...new Set(voters)],
  number: 0,
  question: { term, number: 0, text: "" },
  answered: [],
  blanks: 0,
  newest: neverAsked,
  text: undefined
})

/** Takes a voter's answer to a question; answers to earlier questions change nothing. */
export const hearVoter = (
  leader: NoteLeader,
  from: string,
  { answer, question }: { readonly question: NoteQuestion; readonly answer: NoteAnswer }
): NoteLeader => {
  const open = leader.question
  const counts =
    open?.term === question.term &&
    open.number === question.number &&
    answer._tag === (open.number === 0 ? "Keeps" : "Taken") &&
    leader.voters.includes(from) &&
    !leader.answered.includes(from)
  if (!counts) return leader
  const answered = [...leader.answered, from]
  const newest = answer._tag === "Keeps" && isNewer(answer.note, leader.newest) ? answer.note : leader.newest
  const blanks = leader.blanks + Number(answer._tag === "Keeps" && isBlank(answer.note))
  const quorum = quorumSize(leader.voters.length)
  const lost = open.number === 0 ? Math.min(blanks, leader.voters.length - quorum) : 0
  const mayHaveMissed = leader.voters.length - answered.length + lost >= quorum
  if (answered.length < quorum || mayHaveMissed) return { ...leader, answered, blanks, newest }
  return open.number === 0
    ? writeNote({ ...leader, newest }, newest.text)
    : { ...leader, question: undefined, text: open.text }
}

/** The last text that this leader has asked the voters to keep; undefined while it is still reading. */
export const lastWritten = ({ number, question, term, text = "" }: NoteLeader): NoteQuestion | undefined =>
  number === 0 ? undefined : (question ?? { term, number, text })

/** Has a text written; only when nothing else is asked. The text before it counts until a majority has the new one. */
export const writeNote = (leader: NoteLeader, text: string): NoteLeader => {
  const number = leader.number + 1
  return { ...leader, number, question: { term: leader.term, number, text }, answered: [] }
}
