/** Asks every agent five times a second whether it leads. */
import { setTimeout as pause } from "node:timers/promises"

import { httpAnswer } from "@coterie/tools-engines"

/** What the agents' leadership did. */
export interface LeadersReport {
  /** Answers of an agent that led although another one had led before with the same or a later term. */
  readonly twoLeaders: number
  /** Counted from the last answer of a leader, or from the restart of an agent that the trial has killed. */
  readonly leaderlessMillis: number
}

/** Watches the agents at these URLs until `stop`. */
export const watchLeaders = (urls: () => ReadonlyMap<string, string>) => {
  const watch = { isOn: true, isExcused: false, twoLeaders: 0, leaderlessMillis: 0 }
  let latest = { id: "", term: 0 }
  let ledMillis = performance.now()
  const ask = async (id: string, url: string): Promise<void> => {
    const before = latest
    const { body } = await httpAnswer(`${url}/leader`, { timeoutMillis: 1000 }).catch(() => ({ body: "{}" }))
    const { leader, term = 0 } = JSON.parse(body) as { leader?: string; term?: number }
    if (leader !== id) return
    if (before.id !== id && before.term >= term) watch.twoLeaders++
    if (term > latest.term) latest = { id, term }
    ledMillis = performance.now()
  }
  const watching = (async () => {
    while (watch.isOn) {
      await Promise.all([pause(200), ...[...urls()].map(([id, url]) => ask(id, url))])
      if (watch.isExcused) ledMillis = performance.now()
      watch.leaderlessMillis = Math.max(watch.leaderlessMillis, performance.now() - ledMillis)
    }
  })()
  return {
    /** The time of this action does not count as time without a leader. */
    excuse: async (action: () => Promise<void>): Promise<void> => {
      watch.isExcused = true
      await action()
      watch.isExcused = false
    },
    stop: async (): Promise<LeadersReport> => {
      watch.isOn = false
      await watching
      return { twoLeaders: watch.twoLeaders, leaderlessMillis: Math.round(watch.leaderlessMillis) }
    }
  }
}
