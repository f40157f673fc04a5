/** How much fits into one message: a peer call carries 64 KiB, and a message has two long lists at most. */
import { tokenDigits } from "./fencingToken.ts"

/** Bytes for one long list. */
export const listBytesMax = 24_000

/** How many shards with their tokens fit into a list, given the number of shards of the kind. */
export const tokensPerList = (shards: number, term: number): number =>
  Math.floor(listBytesMax / (String(shards).length + tokenDigits(term) + 2))
