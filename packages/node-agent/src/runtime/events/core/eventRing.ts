/** A bounded buffer of a node's newest events, numbered consecutively. */

/** Numbered events; changed in place, since every event of the node goes through it. */
export interface EventRing<E> {
  readonly capacity: number
  /** Number of the first event that there ever was. */
  readonly firstId: number
  /** Number of the next event. */
  nextId: number
  readonly slots: Array<E>
}

export const makeEventRing = <E>(firstId: number, capacity: number): EventRing<E> => ({
  capacity,
  firstId,
  nextId: firstId,
  slots: []
})

/** Number of the oldest event that is kept. */
export const oldestId = ({ capacity, firstId, nextId }: EventRing<unknown>): number =>
  Math.max(firstId, nextId - capacity)

/** Keeps an event, in place of the oldest one when the ring is full. */
export const append = <E>(ring: EventRing<E>, event: E): void => {
  ring.slots[(ring.nextId - ring.firstId) % ring.capacity] = event
  ring.nextId += 1
}

/**
 * Up to `most` events after `afterId`. `missed` is set if the next event is no longer retained, or if `afterId` is from
 * another run of the node.
 */
export const eventsAfter = <E>(
  ring: EventRing<E>,
  afterId: number,
  most: number
): { readonly missed: boolean; readonly lastId: number; readonly events: ReadonlyArray<E> } => {
  const oldest = oldestId(ring)
  const missed = afterId + 1 < oldest || afterId >= ring.nextId
  const from = missed ? oldest : afterId + 1
  const until = Math.min(ring.nextId, from + most)
  const events: Array<E> = []
  for (let id = from; id < until; id++) {
    const event = ring.slots[(id - ring.firstId) % ring.capacity]
    if (event !== undefined) events.push(event)
  }
  return { missed, lastId: until - 1, events }
}
