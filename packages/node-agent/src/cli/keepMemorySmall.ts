/** How the daemon sets up V8. A program that embeds an agent keeps its own settings. */

/** Trades peak speed for memory. Call it before the agent's code is loaded: V8 keeps what it took at the start. */
export const keepMemorySmall = (): void => {
  const { setFlagsFromString } = process.getBuiltinModule("node:v8")
  setFlagsFromString("--optimize-for-size")
  setFlagsFromString("--semi-space-growth-factor=1")
  // With a heap that may not grow, a compiler thread waits for a collection while the exit waits for that thread (nodejs/node#54918).
  process.once("exit", () => setFlagsFromString("--no-optimize-for-size"))
}
