/**
 * Carries the fields that a release does not know over to the state that it writes.
 *
 * A newer release has stored `{ count: 1, label: "a" }`. An older one decodes that, and encodes it again as `{ count: 1
 * }`: this is what it _knows_. Its update gives `{ count: 2 }`. The label is stored and was never known, so it stays. A
 * field that was known and is gone has been removed on purpose.
 *
 * The same holds at any depth. In an array, the elements must first be recognized, because an update may move them.
 */

type Members = Readonly<Record<string, unknown>>

const isMembers = (value: unknown): value is Members =>
  typeof value === "object" && value !== null && !Array.isArray(value)

const isList = (value: unknown): value is ReadonlyArray<unknown> => Array.isArray(value)

/** An object that had one of these, and has changed it, is another object. The top is always the same key's state. */
const identifying = { top: ["_tag"], below: ["_tag", "id", "key"] }

const isOther = (known: Members, next: Members, names: ReadonlyArray<string>): boolean =>
  names.some((name) => name in known && typeof known[name] !== "object" && known[name] !== next[name])

/** Returns `next` with the fields that `stored` has and `known` lacks. All three are JSON. */
export const keepUnknown = (stored: unknown, known: unknown, next: unknown, names = identifying.top): unknown => {
  if (isList(stored) && isList(known) && isList(next) && stored.length === known.length)
    return originsOf(known, next).map((origin, index) =>
      origin === undefined ? next[index] : keepUnknown(stored[origin], known[origin], next[index], identifying.below)
    )
  if (!isMembers(stored) || !isMembers(known) || !isMembers(next) || isOther(known, next, names)) return next
  const isIn = Object.hasOwn
  return Object.fromEntries([
    ...Object.entries(next).map(([name, value]) => [
      name,
      isIn(stored, name) && isIn(known, name) ? keepUnknown(stored[name], known[name], value, identifying.below) : value
    ]),
    ...Object.entries(stored).filter(([name]) => !isIn(known, name) && !isIn(next, name))
  ])
}

/** An array of two may be the entry of a map. */
const entryKeyOf = (element: unknown): string | undefined =>
  isList(element) && element.length === 2 ? JSON.stringify(element[0]) : undefined

/** What an element is recognized by, the most reliable first. */
const marks: ReadonlyArray<(element: unknown) => ReadonlyArray<string>> = [
  (element) => (isMembers(element) ? ["id", "key"].flatMap((name) => markOf(name, element[name])) : []),
  (element) => markOf("", entryKeyOf(element)),
  (element) =>
    isMembers(element)
      ? Object.entries(element).flatMap(([name, value]) => (typeof value === "string" ? markOf(name, value) : []))
      : []
]

const markOf = (name: string, value: unknown): ReadonlyArray<string> =>
  value === undefined ? [] : [JSON.stringify([name, value])]

/** The index of the only element with each mark; undefined for a mark that several have. */
const indexMarks = (list: ReadonlyArray<unknown>, marksOf: (typeof marks)[number]) => {
  const found = new Map<string, number | undefined>()
  for (const [index, element] of list.entries())
    for (const mark of marksOf(element)) found.set(mark, found.has(mark) ? undefined : index)
  return found
}

/** For each element of `next`, its index in `known`: that of an equal element, of one with its mark, or its own. */
const originsOf = (known: ReadonlyArray<unknown>, next: ReadonlyArray<unknown>): Array<number | undefined> => {
  const equal = Map.groupBy([...known.keys()].toReversed(), (index) => JSON.stringify(known[index]))
  const origins = next.map((element) => equal.get(JSON.stringify(element))?.pop())
  const taken = new Set(origins)
  const pair = (index: number | undefined, origin: number | undefined): void => {
    if (index === undefined || origin === undefined || origins[index] !== undefined || taken.has(origin)) return
    origins[index] = origin
    taken.add(origin)
  }
  for (const marksOf of marks) {
    const before = indexMarks(known, marksOf)
    for (const [mark, index] of indexMarks(next, marksOf)) pair(index, before.get(mark))
  }
  for (const [index, element] of next.entries())
    if (index < known.length && entryKeyOf(element) === entryKeyOf(known[index])) pair(index, index)
  return origins
}
