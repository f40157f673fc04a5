/** Looks marks up, and merges those of two agents. */
import type { Mark } from "../Mark.ts"
import { keyOf, type Named } from "./membershipRecord.ts"

export type MarkKind = "damaged" | "diskFull"

/** By `markKey`. The first ones are forgotten first. */
export type Marks = ReadonlyMap<string, Mark>

export const markKey = (replica: Named, kind: string): string => `${keyOf(replica)} ${kind}`

/** Undefined unless it is set. */
export const markOf = (
  marks: Marks | undefined,
  replica: Named,
  kind: MarkKind = "damaged"
): Mark | undefined => {
  const mark = marks?.get(markKey(replica, kind))
  return mark?.isSet === true ? mark : undefined
}

/** A mark outlasts its replica, whose name is never used again, because it also applies to that replica's backups. */
const marksMax = 4000

const rankOf = (mark: Mark | undefined): number =>
  mark === undefined ? -1 : 2 * mark.revision + Number(mark.isSet)

/** The later revision wins, and a set mark wins a tie. Returns the same map if nothing is new. */
export const mergeMarks = (known: Marks, heard: ReadonlyArray<Mark>): Marks => {
  const news = heard.filter((mark) => rankOf(mark) > rankOf(known.get(markKey(mark, mark.kind))))
  if (news.length === 0) return known
  const merged = new Map(known)
  for (const mark of news) {
    const key = markKey(mark, mark.kind)
    merged.delete(key)
    merged.set(key, { ...known.get(key), ...mark })
  }
  return new Map(
    [...merged]
      .toSorted(([, one], [, other]) => Number(one.kind === "damaged") - Number(other.kind === "damaged"))
      .slice(-marksMax)
  )
}
