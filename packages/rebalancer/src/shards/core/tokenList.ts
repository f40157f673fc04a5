/** Reading flat lists of shards with tokens. */
import type { TokenList } from "./messages.ts"

/** Visits each shard of a list with its token. A shard that the kind does not have is skipped. */
export const eachToken = (list: TokenList, shards: number, visit: (shard: number, token: number) => void): void => {
  for (let at = 0; at + 1 < list.length; at += 2) {
    const shard = list[at] ?? -1
    const token = list[at + 1] ?? 0
    if (shard >= 0 && shard < shards) visit(shard, token)
  }
}
