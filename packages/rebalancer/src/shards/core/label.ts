/** Labels order the calls between shards, so that a leaving shard can tell which calls its handlers may depend on. */

/**
 * The place of a call among all work of the cluster: the time of day at which the first handler of its tree called, and
 * then the number of each call within its handler. It is empty for a call that a shard makes outside a handler.
 */
export type Label = ReadonlyArray<number>

export const emptyLabel: Label = []

/** Deeper calls have the label of their handler. */
export const labelLengthMax = 16

/** Compares element by element. A handler comes after the calls that it makes, because it ends after them. */
export const comesAfter = (label: Label, other: Label): boolean => {
  const index = label.findIndex((element, at) => element !== other[at])
  return index === -1 ? label.length < other.length : (label[index] ?? 0) > (other[index] ?? Infinity)
}
