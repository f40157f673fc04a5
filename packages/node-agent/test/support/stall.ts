import { Effect } from "effect"

/** Blocks the whole process, as a limit on its processor time does. */
export const stall = (millis: number) =>
  Effect.sync(() => Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, millis))
