/** A wait that judges nothing. */
import { setTimeout as pause } from "node:timers/promises"

/** Whether the condition came true in time. */
export const until = async (millis: number, condition: () => boolean | Promise<boolean>): Promise<boolean> => {
  for (const deadline = performance.now() + millis; performance.now() < deadline; await pause(100)) {
    if (await condition()) return true
  }
  return false
}
