import type { LeaderEvent } from "../../promises/leader.ts"
import type { Process } from "../../world/Process.ts"
import type { World } from "../../world/World.ts"

/** Asks all agents, also the paused ones, whether they lead. */
export const watchLeaders = (world: World) => {
  const events: Array<LeaderEvent> = []
  const tokens = new Map<Process, () => number | undefined>()
  const leaders = () => [...tokens].filter(([{ isAlive }, token]) => isAlive && token() !== undefined)
  return {
    events,
    running: () => [...tokens.keys()].filter(({ isAlive }) => isAlive),
    leader: () => leaders()[0]?.[0],
    watch: async (process: Process, token: () => number | undefined): Promise<void> => {
      const { timeline } = world
      for (tokens.set(process, token); process.isAlive; await timeline.sleep(50)) {
        const held = token()
        const { awakeMillis, name } = process
        const origin = { process: name, at: timeline.now, awakeMillis, troubleUntilMillis: Infinity }
        if (held !== undefined) events.push({ _tag: "Leads", token: held, ...origin })
      }
    }
  }
}
