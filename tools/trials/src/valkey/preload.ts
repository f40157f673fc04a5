/** Fills a cluster, so that moves have something to carry. */
import type { ValkeyCluster } from "@coterie/tools-engines"
import { Redis } from "ioredis"

import { slotTags } from "./slotTags.ts"

/** Keys sent in one go. */
const batch = 2000

/** Puts `keysPerSlot` keys of 100 bytes into every slot of a cluster whose primaries share the slots evenly. */
export const preload = async ({ primaries }: ValkeyCluster, keysPerSlot: number): Promise<void> => {
  const tags = slotTags()
  const value = "x".repeat(100)
  await Promise.all(
    primaries.map(async ({ url }, index) => {
      const client = new Redis(url)
      const own = tags.slice(
        Math.round((index * tags.length) / primaries.length),
        Math.round(((index + 1) * tags.length) / primaries.length)
      )
      const keys = own.flatMap((tag) => Array.from({ length: keysPerSlot }, (_, key) => `${tag}data:${key}`))
      for (let first = 0; first < keys.length; first += batch) {
        await Promise.all(keys.slice(first, first + batch).map((key) => client.set(key, value)))
      }
      client.disconnect()
    })
  )
}
