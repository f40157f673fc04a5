/**
 * Exchanges each node's election settings on heartbeats, so that differing lists of voters are noticed even when they
 * have no voter in common.
 */
import { type Heartbeats, monotonicMillis, type NodeId } from "@coterie/membership"
import { Effect, Metric, Option, Schema } from "effect"

import { type ConfigNews, disagrees, hearConfig, type HeardConfigs, isOtherVersion } from "./core/otherConfigs.ts"

/** An `electionConfig` as it is sent. */
export const ElectionConfig = Schema.String.check(Schema.isPattern(/^[0-9a-f]{16}[ -~]{1,48}$/))
const decodeConfig = Schema.decodeUnknownOption(ElectionConfig)

const metrics = {
  others: Metric.gauge("election_other_configs", {
    description: "Nodes whose voters, strategy or lease differ from this node's"
  }),
  unreadable: Metric.counter("election_configs_unreadable_total", {
    description: "Hashes of other nodes' election settings that could not be read",
    incremental: true
  })
}

/** How often a node outside our list gets our settings again, while they stay the same. */
const resendMillis = 600_000
/** Maximum number of nodes for which we remember when we sent our settings. */
const sentMax = 4096

/** Piggybacks `config` on all heartbeats until the scope closes, and passes the other nodes' settings to `onConfig`. */
export const piggybackConfig = Effect.fnUntraced(function* (
  heartbeats: Heartbeats["Service"],
  config: () => string,
  onConfig: (from: NodeId, config: string) => Effect.Effect<void>
) {
  yield* Metric.update(metrics.others, 0)
  const sentAtMillis = new Map<NodeId, number>()
  let sent = config()

  const receive = Effect.fnUntraced(function* (from: NodeId, payload: Schema.Json) {
    const theirs = decodeConfig(payload)
    if (Option.isSome(theirs)) return yield* onConfig(from, theirs.value)
    yield* Metric.update(metrics.unreadable, 1)
    yield* Effect.logDebug("could not read a node's election settings", { from })
  })

  yield* heartbeats.ride({
    name: "election.config",
    audience: "everybody",
    maySkipRepeats: true,
    request: Effect.fnUntraced(function* (peer) {
      if (sent !== config()) {
        sent = config()
        sentAtMillis.clear()
        yield* Metric.update(metrics.others, 0)
      }
      const isFresh = (yield* monotonicMillis) - (sentAtMillis.get(peer) ?? -Infinity) < resendMillis
      return isFresh && !heartbeats.configured.includes(peer) ? undefined : sent
    }),
    onTick: Effect.void,
    onBeat: (from, payload) => (payload === undefined ? Effect.undefined : Effect.map(receive(from, payload), config)),
    onReply: Effect.fnUntraced(function* (from, payload) {
      if (payload === undefined) return
      if (sentAtMillis.size >= sentMax) sentAtMillis.clear()
      sentAtMillis.set(from, yield* monotonicMillis)
      yield* receive(from, payload)
    })
  })
})

/**
 * Exchanges an election's settings over heartbeats, warns about differences, and returns the settings received. It is
 * for an election whose core ignores other nodes' settings; others use `piggybackConfig`.
 */
export const watchConfigs = Effect.fnUntraced(function* (heartbeats: Heartbeats["Service"], own: string) {
  let heard: HeardConfigs = { own, voters: heartbeats.configured, others: new Map() }
  yield* piggybackConfig(
    heartbeats,
    () => own,
    (from, config) =>
      Effect.flatMap(monotonicMillis, (nowMillis) => {
        const [others, news] = hearConfig(heard, from, config, nowMillis)
        heard = { ...heard, others }
        return news === undefined ? Effect.void : reportConfigNews(news)
      })
  )
  return () => heard
}, Effect.map(Effect.sync))

/** Warns about a node whose settings differ from ours, and logs when they agree again. */
export const reportConfigNews = Effect.fnUntraced(function* ({ count, from, other, own }: ConfigNews) {
  yield* Metric.update(metrics.others, count)
  if (other === undefined) return yield* Effect.logInfo("a node's election settings now match this node's", { from })
  if (isOtherVersion(own, other.config))
    return yield* Effect.logInfo("a node has another version of the list of voters", { from })
  yield* Effect.logWarning(
    "a node has different election settings, so two nodes may lead: give every node the same voters, strategy and lease",
    {
      event: "election.other_config",
      from,
      difference: other.difference,
      detail: disagrees(other, own, other.heardMillis).detail
    }
  )
})
