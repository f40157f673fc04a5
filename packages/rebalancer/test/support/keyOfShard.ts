import { shardOfKey } from "../../src/index.ts"

/** A key that belongs to this shard. */
export const keyOfShard = (shard: number, count: number): string => {
  for (let index = 0; ; index++) if (shardOfKey(`key-${index}`, count) === shard) return `key-${index}`
}
