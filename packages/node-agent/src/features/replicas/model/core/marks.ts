/** Looks marks up, and merges those of two agents. */
import type { Mark } from "../Mark.ts"
import { keyOf, type Named } from "./Named.ts"

/**
 * Only `damaged` starts a repair. The others are findings, which a comparison ends; `health/core/judgeData.ts` has the
 * rule.
 *
 * - `drifts`: it differs only in values that each replica computes by itself.
 * - `diskFull`: an earlier release saw its disk full, and has not compared it since.
 * - `differs`: its data differs from that of other replicas.
 *
 * When there are too many, they are forgotten in this order.
 */
export const markKinds = ["drifts", "diskFull", "differs", "damaged"] as const

export type MarkKind = (typeof markKinds)[number]

/** By `markKey`. The first ones are forgotten first. */
export type Marks = ReadonlyMap<string, Mark>

export const markKey = (replica: Named, kind: string): string => `${keyOf(replica)} ${kind}`

/** Undefined unless it is set. */
export const markOf = (marks: Marks | undefined, replica: Named, kind: MarkKind = "damaged"): Mark | undefined => {
  const mark = marks?.get(markKey(replica, kind))
  return mark?.isSet === true ? mark : undefined
}

/** A mark outlasts its replica, whose name is never used again, because it also applies to that replica's backups. */
const marksMax = 4000

const precedenceOf = (mark: Mark | undefined): number =>
  mark === undefined ? -1 : 2 * mark.revision + Number(mark.isSet)

const importanceOf = ({ isSet, kind }: Mark): number =>
  isSet || kind === "damaged" ? (markKinds as ReadonlyArray<string>).indexOf(kind) : -1

/** The later revision wins, and a set mark wins a tie. Returns the same map if nothing is new. */
export const mergeMarks = (known: Marks, heard: ReadonlyArray<Mark>): Marks => {
  const news = heard.filter((mark) => precedenceOf(mark) > precedenceOf(known.get(markKey(mark, mark.kind))))
  if (news.length === 0) return known
  const merged = new Map(known)
  for (const mark of news) {
    const key = markKey(mark, mark.kind)
    merged.delete(key)
    merged.set(key, { ...known.get(key), ...mark })
  }
  return new Map([...merged].toSorted(([, one], [, other]) => importanceOf(one) - importanceOf(other)).slice(-marksMax))
}
