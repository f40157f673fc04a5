/** Which shard a key belongs to. */

/**
 * The shard of a key, the same in every process: FNV-1a over its UTF-16 units, then the final mix of MurmurHash3, so that names that differ in
 * their last digit alone spread evenly.
 */
export const shardOfKey = (key: string, shards: number): number => {
  let hash = 0x811c9dc5
  for (let index = 0; index < key.length; index++) hash = Math.imul(hash ^ key.charCodeAt(index), 0x01000193)
  hash = Math.imul(hash ^ (hash >>> 16), 0x85ebca6b)
  hash = Math.imul(hash ^ (hash >>> 13), 0xc2b2ae35)
  return ((hash ^ (hash >>> 16)) >>> 0) % shards
}
