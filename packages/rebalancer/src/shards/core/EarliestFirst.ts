/** A binary heap of things that are due at some time. Effect has none outside transactions. */
export class EarliestFirst<Entry extends { readonly atMillis: number }> {
  readonly #entries: Array<Entry> = []

  peek(): Entry | undefined {
    return this.#entries[0]
  }

  push(entry: Entry): void {
    const entries = this.#entries
    let index = entries.length
    while (index > 0) {
      const parent = (index - 1) >> 1
      if (entries[parent]!.atMillis <= entry.atMillis) break
      entries[index] = entries[parent]!
      index = parent
    }
    entries[index] = entry
  }

  /** Removes the earliest entry. */
  pop(): void {
    const entries = this.#entries
    const last = entries.pop()
    if (last === undefined || entries.length === 0) return
    let index = 0
    for (let child = 1; child < entries.length; child = 2 * index + 1) {
      if (child + 1 < entries.length && entries[child + 1]!.atMillis < entries[child]!.atMillis) child++
      if (last.atMillis <= entries[child]!.atMillis) break
      entries[index] = entries[child]!
      index = child
    }
    entries[index] = last
  }
}
