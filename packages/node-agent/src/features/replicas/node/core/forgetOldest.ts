/** No late or doubled command arrives after this many others. */
const rememberedMax = 1000

/** Bounds what a node remembers of past commands. Call it after each addition. */
export const forgetOldest = (memory: Set<string> | Map<string, unknown>): void => {
  const [oldest] = memory.keys()
  if (oldest !== undefined && memory.size > rememberedMax) memory.delete(oldest)
}
