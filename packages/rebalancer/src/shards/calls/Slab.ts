/**
 * The calls that are open, by a number that is used again.
 *
 * A `Map` or `Set` with such a turnover links each of its tables to the next. Every call then reaches the old
 * generation of the heap, and collecting it there costs more than the call.
 */
export class Slab<A> {
  readonly #values: Array<A | undefined> = []
  readonly #free: Array<number> = []

  get size(): number {
    return this.#values.length - this.#free.length
  }

  /** Returns the value's slot. */
  add(value: A): number {
    const slot = this.#free.pop() ?? this.#values.length
    this.#values[slot] = value
    return slot
  }

  get(slot: number): A | undefined {
    return this.#values[slot]
  }

  /** Frees the slot if it still holds this value, and says whether it did. */
  delete(slot: number, value: A): boolean {
    if (this.#values[slot] !== value) return false
    this.#values[slot] = undefined
    this.#free.push(slot)
    return true
  }

  /** A copy, in no order. */
  values(): Array<A> {
    return this.#values.filter((value) => value !== undefined)
  }
}
