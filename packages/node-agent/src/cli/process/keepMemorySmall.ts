/** How `coterie` sets up V8. A custom agent keeps its own settings, unless it sets `savesMemory`. */

/** Trades peak speed for memory. Call it before the agent's code is loaded: V8 keeps what it took at the start. */
export const keepMemorySmall = (): void => {
  const { setFlagsFromString } = process.getBuiltinModule("node:v8")
  setFlagsFromString("--optimize-for-size")
  setFlagsFromString("--semi-space-growth-factor=1")
  // The small heap alone would have a full collection every minute, which is a seventh of the processor time at rest.
  setFlagsFromString("--heap-growing-percent=30")
  // The top compiler takes 6 MB. The middle one is still there to optimize hot code.
  setFlagsFromString("--no-turbofan")
  // With a heap that may not grow, a compiler thread waits for a collection while the exit waits for that thread (nodejs/node#54918).
  process.once("exit", () => setFlagsFromString("--no-optimize-for-size"))
}

/** undici parses HTTP in WebAssembly. Optimizing that parser takes about 20 MB, which a few dozen requests don't repay. */
export const skipWasmOptimizer = (): void => {
  const { setFlagsFromString } = process.getBuiltinModule("node:v8")
  setFlagsFromString("--no-wasm-dynamic-tiering")
  setFlagsFromString("--no-wasm-tier-up")
}
