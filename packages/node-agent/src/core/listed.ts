/** Names in sentences. */
import { listed } from "@coterie/election/rules"

export { fewOf, listed, plural } from "@coterie/election/rules"

/** Any `count` of the names: "n2 or n3", "2 of n2, n3 and n4", or "n2 and n3" if all are needed. */
export const someOf = (names: ReadonlyArray<string>, count: number): string => {
  if (count >= names.length) return listed(names)
  return count === 1 ? listed(names, "or") : `${count} of ${listed(names)}`
}
