/**
 * Keeps the round trips between all nodes that report. The nodes measure each link three times at first, and then every
 * five minutes.
 */
import { monotonicMillis } from "@coterie/membership"
import { Duration, Effect, Queue } from "effect"

import { Groups } from "../../groups/Groups.ts"
import type { Settings } from "../config.ts"
import { linksPerRequest, type MeasureAt } from "../node/measureRoundTrips.ts"
import type { Reports } from "../state/collectReports.ts"
import type { RoundTrips } from "./core/quorumTime.ts"

interface Link {
  /** The latest measurements in ms. The fastest counts. */
  readonly recent: ReadonlyArray<number>
  readonly askedAt: number
  readonly attempts: number
}

const recentMax = 3
const refreshMillis = 300_000

const linkKey = (one: string, other: string) => (one < other ? `${one} ${other}` : `${other} ${one}`)

/**
 * Measures until the scope closes. Its result is undefined while this agent places no leaders, since nothing then uses
 * a fast quorum.
 */
export const followRoundTrips = Effect.fnUntraced(function* (
  { measureAt, settings }: { readonly measureAt: MeasureAt; readonly settings: Settings },
  { contacts }: Reports,
  onChange: Effect.Effect<unknown>
) {
  const { placer } = yield* Groups
  const links = new Map<string, Link>()
  const measured = new Set<string>()
  let version = 0
  const responding = () => [...contacts].flatMap(([id, { state }]) => (state === "responds" ? id : []))
  const ask = Effect.fnUntraced(function* (node: string, peers: ReadonlyArray<string>, askedAt: number) {
    const times = yield* Effect.orElseSucceed(measureAt(node, peers), () => undefined)
    for (const peer of peers) {
      const { attempts = 0, recent = [] } = links.get(linkKey(node, peer)) ?? {}
      const latest = [...recent, times?.[peer] ?? []].flat().slice(-recentMax)
      links.set(linkKey(node, peer), { recent: latest, askedAt, attempts: attempts + 1 })
    }
  })
  const pass = Effect.gen(function* () {
    const nodes = responding()
    const now = yield* monotonicMillis
    const due = dueLinks(nodes, links, now)
    yield* Effect.forEach(due, ([node, peers]) => ask(node, peers, now), { concurrency: 32, discard: true })
    for (const node of nodes) measured.add(node)
    if (due.size > 0) version += 1
    if (due.size > 0 || nodes.length === 1) yield* onChange
  })
  const wake = yield* Queue.sliding<void>(1)
  const pause = Effect.suspend(() => Effect.timeoutOption(Queue.take(wake), settings().interval))
  const whilePlacing = Effect.flatMap(placer, (found) => (found === undefined ? Effect.void : pass))
  yield* Effect.forkScoped(Effect.forever(Effect.andThen(pause, whilePlacing)))
  const between = (one: string, other: string) => {
    const recent = links.get(linkKey(one, other))?.recent ?? []
    return recent.length === 0 ? undefined : Math.min(...recent)
  }
  return Effect.gen(function* () {
    if ((yield* placer) === undefined) return undefined
    const isStarting = responding().some((node) => !measured.has(node))
    if (isStarting) yield* Queue.offer(wake, undefined)
    return {
      between,
      version,
      isStarting,
      slowdownMax: Duration.toMillis(settings().maxSlowdown)
    } satisfies RoundTrips
  })
})

/**
 * By the node that is to measure, the links that were asked for least often first. The two ends take turns, as one may
 * fail to measure.
 */
const dueLinks = (nodes: ReadonlyArray<string>, links: ReadonlyMap<string, Link>, now: number) => {
  const due = nodes.flatMap((one, first) =>
    nodes.slice(first + 1).flatMap((other, gap) => {
      const { askedAt = 0, attempts = 0, recent = [] } = links.get(linkKey(one, other)) ?? {}
      if (recent.length === recentMax && now - askedAt < refreshMillis) return []
      return [(gap + attempts) % 2 === 0 ? { node: one, peer: other, attempts } : { node: other, peer: one, attempts }]
    })
  )
  const byNode = Map.groupBy(
    due.toSorted((one, other) => one.attempts - other.attempts),
    ({ node }) => node
  )
  return new Map([...byNode].map(([node, own]) => [node, own.slice(0, linksPerRequest).map(({ peer }) => peer)]))
}
