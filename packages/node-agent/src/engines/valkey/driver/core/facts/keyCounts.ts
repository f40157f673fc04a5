/** How many keys a server has, so that a restart can tell whether they are back. */
import type { ReplicaCopy } from "@coterie/election"

import { removingCommands } from "../infoFields.ts"
import { type Answer, countOf, fieldOf } from "./serverFacts.ts"

/** Over all databases. The count of loaded keys leaves out the commands in an AOF, so it holds only for a snapshot. */
export const keyCountsOf = (answer: Answer | undefined): Pick<ReplicaCopy, "keys"> => {
  if (answer === undefined) return {}
  const sumOf = (fields: RegExp, figure: RegExp) =>
    Object.entries(answer.fields)
      .filter(([name]) => fields.test(name))
      .reduce((sum, [, text]) => sum + Number(figure.exec(text)?.[1] ?? 0), 0)
  const total = sumOf(/^db\d/, /^keys=(\d+)/)
  // A hash disappears with its last field. It is counted twice if its key expires too.
  const expiring = sumOf(/^db\d/, /,expires=(\d+)/) + sumOf(/^db\d/, /,(?:subexpiry|keys_with_volatile_items)=(\d+)/)
  const loaded = fieldOf(answer, "aof_enabled") === "0" ? fieldOf(answer, "rdb_last_load_keys_loaded") : undefined
  return {
    keys: {
      total,
      withoutExpiry: Math.max(0, total - expiring),
      removals: countOf(answer, "evicted_keys") + sumOf(removingCommands, /^calls=(\d+)/),
      loaded: loaded === undefined ? undefined : Number(loaded)
    }
  }
}
