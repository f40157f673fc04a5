/** Looks at the store all the time, and has logs, events and metrics tell what `coterie status` would say. */
import { Duration, Effect, Metric, Option } from "effect"

import type { AgentBlocks } from "../../AgentBlocks.ts"
import type { Situation } from "../../features/groups/core/diagnosis.ts"
import {
  lastLeaders,
  leaderChanges,
  leaderNews,
  leadersOf
} from "../../features/groups/core/leaderChanges.ts"
import { countEarlyLooks, restAfterLook } from "../../features/groups/core/watchPace.ts"
import { reportStore } from "../../features/groups/observe/groupMetrics.ts"
import type { StoreNews, StoreWatch } from "../../features/groups/observe/GroupObserver.ts"
import { verdictOn } from "../../features/groups/problems.ts"
import { type ClusterHealth, clusterHealth } from "../../features/slots/clusterHealth.ts"
import { noteVerdict, noTroubles } from "./core/problemChanges.ts"

type Blocks = AgentBlocks["Service"] & { readonly store: StoreWatch & StoreNews }

/** Watches until the scope closes. */
export const watchTroubles = Effect.fnUntraced(function* (blocks: Blocks) {
  const { config, membership, store } = blocks
  const heartbeatMillis = Duration.toMillis(config.membership.interval)
  const tellTroubles = makeTellTroubles(blocks)
  const tellLeaders = makeTellLeaders(blocks)
  let hasNewTrouble = false
  let earlyLooks = 0

  const lookAndRest = Effect.gen(function* () {
    // A kept sight cannot confirm a trouble: the hint that ends it may be on its way.
    const situation = yield* hasNewTrouble ? store.fresh : store.known
    const valkey = yield* clusterHealth(blocks, hasNewTrouble ? "survey" : "recentSurvey")
    hasNewTrouble = yield* tellTroubles(situation, valkey)
    yield* tellLeaders(situation)

    const size = {
      heartbeatMillis,
      groups: situation.groups.length,
      agents: (yield* membership.members).length
    }
    const { leastMillis, mostMillis } = restAfterLook(size, { earlyLooks, hasNewTrouble })
    const news = yield* Effect.timeoutOption(Effect.delay(store.nextNews, leastMillis), mostMillis)
    earlyLooks = countEarlyLooks(size, earlyLooks, Option.isSome(news) ? leastMillis : mostMillis)
  })
  yield* Effect.forkScoped(Effect.forever(lookAndRest))
})

const troubles = Metric.gauge("troubles", {
  description: "Troubles that `coterie status` names, as far as they last"
})

/** Reports when a trouble begins and ends. Returns whether a trouble awaits its second look. */
const makeTellTroubles = (blocks: Blocks) => {
  const { events } = blocks
  let memory = noTroubles
  return Effect.fnUntraced(function* (situation: Situation, valkey: ClusterHealth | undefined) {
    const [next, { began, count, ended, isUnconfirmed }] = noteVerdict(
      memory,
      yield* verdictOn(blocks, situation, valkey)
    )
    memory = next
    for (const trouble of began) {
      yield* Effect.logWarning(trouble, { event: "trouble.began" })
      yield* events.record({ _tag: "notice", notice: "TroubleBegan", reason: trouble })
    }
    for (const trouble of ended) {
      yield* Effect.logInfo("a trouble is over", { event: "trouble.ended", trouble })
      yield* events.record({ _tag: "notice", notice: "TroubleEnded", reason: `over: ${trouble}` })
    }
    yield* Metric.update(troubles, count)
    return isUnconfirmed
  })
}

/** Tells who leads the engine's groups whenever that has changed. */
const makeTellLeaders = ({ events, history, store }: Blocks) => {
  let before = leadersOf([])
  let agentsHeard = 0
  return Effect.fnUntraced(function* ({ groups, sights }: Situation) {
    if (history === undefined) return
    yield* reportStore(sights[0], groups)
    // An agent that has just met others learns what it missed; else all would forget when they are restarted one after the other.
    if (sights.length > agentsHeard) before = new Map([...lastLeaders(yield* history.all), ...before])
    const isFirst = agentsHeard === 0
    agentsHeard = sights.length
    // Causes cost a question to every agent, so they are looked up only for a change.
    const hasChanged = leaderChanges(before, groups, []).length > 0
    const changes = hasChanged ? leaderChanges(before, groups, yield* store.handOvers) : []
    before = leadersOf(groups, before)
    yield* history.record(changes)
    // Who came to lead while this agent was away, and why, it cannot tell.
    if (isFirst) return
    for (const news of leaderNews(changes))
      yield* events.record({ _tag: "notice", notice: "StoreLeader", reason: news })
  })
}
