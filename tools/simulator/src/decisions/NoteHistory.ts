/**
 * What was proposed and answered about a note, and what must never happen: a text that was answered is lost, or one
 * that an answer left out comes up later.
 *
 * Each text is a name; a new one builds on the text before it, so that all texts that were ever answered must lie on
 * one line.
 */

interface Proposal {
  readonly before: string
  readonly term: number
}

/** Takes what happens in the order in which it happens. */
export class NoteHistory {
  readonly #proposals = new Map<string, Proposal>()
  #last = { text: "", term: 0 }
  #changes = 0
  #broken: string | undefined

  /** What was wrong first, if anything. */
  get broken(): string | undefined {
    return this.#broken
  }

  /** Texts that were answered, each counted once. */
  get changes(): number {
    return this.#changes
  }

  /** The leader of a term writes a new text, which is returned. */
  proposed(before: string, term: number): string {
    const text = `t${this.#proposals.size + 1}`
    this.#proposals.set(text, { before, term })
    return text
  }

  /**
   * The leader of a term says that this text counts. One that is late, as another leads by now, speaks of what the
   * other must have found.
   */
  answered(text: string, term: number): void {
    const last = this.#last
    if (term < last.term) {
      if (!this.#leadsTo(text, last.text))
        this.#broken ??= `${text}, confirmed in term ${term}, is unknown in term ${last.term}, where ${last.text || "nothing"} counts`
      return
    }
    for (let found = text; found !== last.text;) {
      const proposal = this.#proposals.get(found)
      if (proposal === undefined) {
        this.#broken ??= `${last.text}, which counted in term ${last.term}, is lost in term ${term}, where ${text || "nothing"} counts`
        return
      }
      if (proposal.term < last.term)
        this.#broken ??= `${found} of term ${proposal.term} comes up in term ${term}, though term ${last.term} had answered without it`
      found = proposal.before
    }
    if (text !== last.text) this.#changes++
    this.#last = { text, term }
  }

  /** Whether the later text builds on the earlier one. */
  #leadsTo(earlier: string, later: string): boolean {
    for (let found: string | undefined = later; found !== undefined; found = this.#proposals.get(found)?.before)
      if (found === earlier) return true
    return false
  }
}
