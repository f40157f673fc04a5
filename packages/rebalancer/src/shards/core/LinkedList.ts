/** A value's place in a `LinkedList`. The value keeps it, so that it can leave and join without a search. */
export class Link<A> {
  readonly value: A
  previous: Link<A> | undefined
  next: Link<A> | undefined

  constructor(value: A) {
    this.value = value
  }
}

/** Values in the order in which they were added. A `Set` rebuilds its table when values leave and join all the time. */
export class LinkedList<A> {
  #first: Link<A> | undefined
  #last: Link<A> | undefined

  get first(): A | undefined {
    return this.#first?.value
  }

  /** The link must be in no list. */
  add(link: Link<A>): void {
    link.previous = this.#last
    if (this.#last === undefined) this.#first = link
    else this.#last.next = link
    this.#last = link
  }

  /** The link must be in this list. */
  delete(link: Link<A>): void {
    const { next, previous } = link
    if (previous === undefined) this.#first = next
    else previous.next = next
    if (next === undefined) this.#last = previous
    else next.previous = previous
    link.previous = link.next = undefined
  }
}
