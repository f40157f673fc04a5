/** Local health. A node that may itself be slow waits longer before it suspects others (Lifeguard, section IV-A). */
import type { Step } from "../swimState.ts"

/** Changes the score, and keeps it between 0 and `awarenessMax - 1`. */
export const adjustAwareness = ({ state }: Step, by: number): void => {
  const { health, options } = state
  health.awareness = Math.min(options.awarenessMax - 1, Math.max(0, health.awareness + by))
}
