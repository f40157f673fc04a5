/** What the rules' cases have in common. */
import type { Detection } from "../../../diagnosis/core/rule.ts"

/** The codes that say that a member does not keep up with its leader. A cause at that member usually explains them. */
export const notFollowing: ReadonlyArray<string> = ["copy.cutOff", "copy.behind", "group.twoLeaders"]

/**
 * The cases of a rule that has several signs. Where two signs show the same members and subject, the earlier one
 * counts.
 */
export const bySigns =
  <Facts, Case extends Detection>(...signs: ReadonlyArray<(facts: Facts) => ReadonlyArray<Case>>) =>
  (facts: Facts): ReadonlyArray<Case> => {
    const cases = signs.flatMap((sign) => sign(facts))
    return [...Map.groupBy(cases, ({ members, subject }) => JSON.stringify([members, subject])).values()].flatMap(
      (same) => same.slice(0, 1)
    )
  }
