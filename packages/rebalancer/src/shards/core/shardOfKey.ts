/** Which shard a key belongs to. */

/**
 * Returns the shard of a key, which is the same in every process. It hashes the key's UTF-16 units with FNV-1a and the
 * final mix of MurmurHash3, so keys that differ only in their last digit still spread evenly.
 */
export const shardOfKey = (key: string, shards: number): number => {
  let hash = 0x811c9dc5
  for (let index = 0; index < key.length; index++) hash = Math.imul(hash ^ key.charCodeAt(index), 0x01000193)
  hash = Math.imul(hash ^ (hash >>> 16), 0x85ebca6b)
  hash = Math.imul(hash ^ (hash >>> 13), 0xc2b2ae35)
  return ((hash ^ (hash >>> 16)) >>> 0) % shards
}
