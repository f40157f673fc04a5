/** How a key is stored. A key is any string, but PostgreSQL stores no NUL or lone surrogate, and indexes no long text. */
import { createHash } from "node:crypto"

import { shardOfKey } from "../../core/shardOfKey.ts"

const marker = "sha256:"

/** A character has at most 3 bytes, and an entry of an index at most 2,704. */
const lengthMax = 500

export interface StoredKey {
  /** The key itself, or its digest. */
  readonly key: string
  /** With a digest: the key as JSON. */
  readonly fullKey: string | null
  /** Its remainder by the number of shards is the key's shard. */
  readonly hash: number
}

export const storedKey = (key: string): StoredKey => {
  const hash = shardOfKey(key, 2 ** 32)
  if (key.length <= lengthMax && key.isWellFormed() && !key.includes("\0") && !key.startsWith(marker))
    return { key, fullKey: null, hash }
  return { key: marker + createHash("sha256").update(key, "utf16le").digest("hex"), fullKey: JSON.stringify(key), hash }
}
