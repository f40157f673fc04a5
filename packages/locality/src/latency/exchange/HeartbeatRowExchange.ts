/**
 * `RowExchange` piggybacked on heartbeats. Each heartbeat carries what its receiver lacks, which in a steady state is
 * only the id of the newest report.
 *
 * Over HTTP, all agents exchange heartbeats in every round; with a long list of peers, only when one has new data. Over
 * SWIM, the voters do so in every round, and other agents contact the voters and occasionally each other. An unreadable
 * report is counted and ignored.
 */
import { Heartbeats, monotonicMillis, type NodeId } from "@coterie/membership"
import { Clock, Effect, Layer, Option, type Schema } from "effect"

import { countRefusedRows } from "../../placement/localityMetrics.ts"
import {
  emptyInbox,
  epochAfter,
  nextPart,
  type RelayAnswer,
  type RelayInbox,
  type RelayMessage,
  receive
} from "./core/rowRelay.ts"
import { type HeardReport, RowExchange, type RowReport } from "./RowExchange.ts"
import {
  decodeRowAnswer,
  decodeRowMessage,
  linksMax,
  type Part,
  partsOf,
  reportOf,
  withEarlierAttempts
} from "./rowMessage.ts"

/** Exchanges the agents' measurements over heartbeats. */
export const HeartbeatRowExchange = {
  /** Runs until its scope closes. */
  layer: Layer.effect(
    RowExchange,
    Effect.suspend(() => make())
  ) satisfies Layer.Layer<never, never, Heartbeats>
}

const make = Effect.fnUntraced(function* () {
  const heartbeats = yield* Heartbeats
  // A later run has a later start; where a clock was set back, the peers' answers lift the epoch.
  const outbox = { epoch: yield* Clock.currentTimeMillis, seq: 0, report: nothing, total: 1 }
  const answers = new Map<NodeId, RelayAnswer>()
  const inboxes = new Map<NodeId, RelayInbox<Part>>()
  const heard = new Map<NodeId, HeardReport>()

  /** Peers that ignore rows, such as agents without an engine, with the report that they ignored first. */
  const deaf = new Map<NodeId, ReportName>()

  const messageTo = (peer: NodeId) =>
    Effect.map(monotonicMillis, (nowMillis) => {
      // The same name again is a repeat, which is seldom sent. An answer to it shows that the peer listens now.
      const ignored = deaf.get(peer)
      return ignored === undefined ? messageOf(outbox, answers.get(peer), nowMillis) : { format: 1, ...ignored }
    })

  const take = Effect.fnUntraced(function* (from: NodeId, payload: Schema.Json) {
    const message = decodeRowMessage(payload)
    if (Option.isNone(message)) return yield* refuse(from)
    deaf.delete(from)
    const before = inboxes.get(from) ?? emptyInbox
    const [after, answer] = receive(before, message.value)
    keep(inboxes, from, after)
    if (after.complete !== undefined && after.complete !== before.complete) {
      const report = reportOf(after.complete, yield* monotonicMillis)
      keep(heard, from, { agent: from, ...withEarlierAttempts(report, heard.get(from)) })
    }
    return { ...answer }
  })

  const takeAnswer = Effect.fnUntraced(function* (from: NodeId, payload: Schema.Json | undefined) {
    if (payload === undefined) {
      answers.delete(from)
      return keep(deaf, from, deaf.get(from) ?? nameOf(outbox))
    }
    deaf.delete(from)
    const answer = decodeRowAnswer(payload)
    if (Option.isNone(answer)) return yield* refuse(from)
    keep(answers, from, answer.value)
    outbox.epoch = epochAfter(outbox.epoch, answer.value)
  })

  yield* heartbeats.ride({
    name: "locality.rows",
    audience: "everybody",
    maySkipRepeats: true,
    request: messageTo,
    onTick: Effect.void,
    onBeat: (from, payload) => (payload === undefined ? Effect.undefined : take(from, payload)),
    onReply: takeAnswer
  })

  return {
    publish: Effect.fnUntraced(function* (report: RowReport) {
      outbox.seq += 1
      outbox.report = report
      outbox.total = partsOf(report, 0).length
      const links = [...report.rows.values()].reduce((sum, row) => sum + row.size, 0)
      if (links > linksMax) yield* countRefusedRows("too_many_links")
    }),
    heard: Effect.sync(() => [...heard.values()])
  }
})

type ReportName = Omit<RelayMessage<Part>, "part">

const nameOf = ({ epoch, seq, total }: ReportName): ReportName => ({ epoch, seq, total })

/** The name of the report, and the next part that the peer lacks. */
const messageOf = (
  outbox: ReportName & { readonly report: RowReport },
  answered: RelayAnswer | undefined,
  nowMillis: number
) => {
  const index = nextPart(outbox, answered)
  const body = index === undefined ? undefined : partsOf(outbox.report, nowMillis)[index]
  return {
    format: 1,
    ...nameOf(outbox),
    ...(index === undefined || body === undefined ? {} : { part: { index, body } })
  }
}

/** Maximum number of agents we keep data about. Equal to the limit of HTTP heartbeats. */
const agentsMax = 128

/** Keeps what is newest of an agent, and forgets the agent that was kept longest ago where there are too many. */
const keep = <A>(kept: Map<NodeId, A>, agent: NodeId, value: A): void => {
  kept.delete(agent)
  kept.set(agent, value)
  const oldest = kept.size > agentsMax ? kept.keys().next().value : undefined
  if (oldest !== undefined) kept.delete(oldest)
}

const nothing: RowReport = { rows: new Map(), draining: new Set(), attempts: [], wanted: [] }

const refuse = (from: NodeId) =>
  Effect.andThen(
    countRefusedRows("unreadable"),
    Effect.as(Effect.logDebug("a report of rows could not be read", { from }), undefined)
  )
