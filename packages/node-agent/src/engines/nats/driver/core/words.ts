/** Lists of names in sentences. */
import { fewOf } from "@coterie/election/rules"

/** Sorted, because the servers answer in another order each time. */
export const namesOf = (names: ReadonlyArray<string>): string => fewOf(names.toSorted())

/** Such as "stream A is", or "streams A and B are". */
export const subjectOf = (kind: string, names: ReadonlyArray<string>): string =>
  names.length === 1 ? `${kind} ${namesOf(names)} is` : `${kind}s ${namesOf(names)} are`
