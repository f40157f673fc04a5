/**
 * The voter's side of the note protocol: which texts it accepts, and which leaders it rejects.
 *
 * Terms are the election's epochs, and each belongs to one leader. A voter that has responded to a leader accepts
 * nothing more from earlier ones. So a text that a majority did not report to that leader cannot reappear once a
 * majority has stored that leader's text.
 */

/**
 * A text, when it was written: under which term, and as which of that term's texts from 1 on. Term 0 stands for no
 * text.
 */
export type WrittenNote = {
  readonly term: number
  readonly number: number
  readonly text: string
}

/** What a voter keeps on disk. */
export interface KeptNote extends WrittenNote {
  /** The highest term that has asked: questions of lower ones are refused. */
  readonly promised: number
}

/** A voter that was never asked. */
export const neverAsked: KeptNote = { promised: 0, term: 0, number: 0, text: "" }

/** Whether no leader has written to this file. Every leader writes, if only an empty text. */
export const isBlank = ({ term }: WrittenNote): boolean => term === 0

/** What a leader asks of every voter: with number 0 what it keeps, with a higher one to keep this text. */
export type NoteQuestion = WrittenNote

/** What a voter answers. */
export type NoteAnswer =
  | { readonly _tag: "Keeps"; readonly note: WrittenNote }
  /** The text is on disk, or a later one of the same term. */
  | { readonly _tag: "Taken" }
  | { readonly _tag: "Refused"; readonly promised: number }

/** Decides on a question. When what is kept has changed, it must be on disk before the answer is sent. */
export const answerLeader = (kept: KeptNote, { number, term, text }: NoteQuestion): readonly [KeptNote, NoteAnswer] => {
  if (term < kept.promised) return [kept, { _tag: "Refused", promised: kept.promised }]
  if (number === 0) {
    const note = { term: kept.term, number: kept.number, text: kept.text }
    return [term === kept.promised ? kept : { ...kept, promised: term }, { _tag: "Keeps", note }]
  }
  const isNews = isNewer({ term, number }, kept)
  return [isNews ? { promised: term, term, number, text } : kept, { _tag: "Taken" }]
}

/** Whether the first was written after the second. */
export const isNewer = (
  one: Pick<WrittenNote, "term" | "number">,
  other: Pick<WrittenNote, "term" | "number">
): boolean => one.term > other.term || (one.term === other.term && one.number > other.number)
