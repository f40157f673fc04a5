/** How the daemon sets up V8. A program that embeds an agent keeps its own settings. */

/** Trades peak speed for memory. Call it before the agent's code is loaded: V8 keeps what it took at the start. */
export const keepMemorySmall = (): void => {
  const { setFlagsFromString } = process.getBuiltinModule("node:v8")
  setFlagsFromString("--optimize-for-size")
  setFlagsFromString("--semi-space-growth-factor=1")
}
