/** Decisions about leaders as they are made: those of this agent at once, those of the others when they are asked again. */
import type { LeaderLocality } from "@coterie/locality"
import { Context, Duration, Effect, Schedule, Schema, Scope, Stream } from "effect"

import { eventStream } from "../../../api/eventStream.ts"
import { CurrentConfig } from "../../../config/CurrentConfig.ts"
import type { EngineHealth } from "../../../engines/EngineHealth.ts"
import { Health } from "../../../Health.ts"
import type { PeerNetwork } from "../../../peers/PeerNetwork.ts"
import { leavesItToOthers } from "../../groups/reports/mergedReports.ts"
import { othersAnswers } from "../../groups/reports/peerAnswers.ts"
import { DecisionsReport, ReportedDecision } from "../responses.ts"
import { decisionsIn, mergeDecisions } from "./mergedReports.ts"
import { decisionsReport, ownLocality } from "./reports.ts"

/** How often the other agents are asked. */
const askInterval = Duration.seconds(2)
/** How many of its latest decisions an agent is asked for; all that it keeps where these are all new. */
const askedFor = { usually: 100, atMost: 1000 } as const

const askOthers = (limit: number) => othersAnswers({ schema: DecisionsReport, url: `/v1/decisions?limit=${limit}` })

/** The latest decisions of all agents; of this one alone where another agent asks. */
export const decisionsOfAll = Effect.fnUntraced(function* (limit: number) {
  const others = yield* askOthers(limit)
  return mergeDecisions(yield* decisionsReport(limit), others, limit)
})

const encode = Schema.encodeEffect(Schema.fromJsonString(ReportedDecision))

/** Server-sent events: the latest decisions, then each new one, until the client or the agent ends it. */
export const decisionEvents = Effect.fnUntraced(function* (limit: number) {
  // The stream runs after the handler has returned, so it takes the services along.
  const services = yield* Effect.context<CurrentConfig | EngineHealth | PeerNetwork>()
  const locality = yield* ownLocality
  const health = yield* Health
  const decisions = Stream.unwrap(
    Effect.gen(function* () {
      // Listening starts before the past is read, so that no decision falls between; one that is in both comes once.
      const live = yield* ownDecisions(locality)
      const past = yield* decisionsOfAll(limit)
      const told = new Set(past.decisions.map(keyOf))
      const others = yield* newsOfOthers()
      return Stream.concat(
        Stream.fromIterable(past.decisions),
        Stream.merge(live, others).pipe(Stream.filter((decision) => !told.has(keyOf(decision))))
      )
    })
  )
  const events = Stream.mapEffect(decisions, (decision) =>
    Effect.map(Effect.orDie(encode(decision)), (data) => `data: ${data}\n\n`)
  )
  return eventStream(Stream.provideContext(events, Context.omit(Scope.Scope)(services)), health.stopping)
})

const ownDecisions = Effect.fnUntraced(function* (locality: LeaderLocality["Service"] | undefined) {
  const config = yield* CurrentConfig
  if (locality === undefined) return Stream.never
  const live = yield* Stream.toQueue(locality.decisions, { capacity: locality.options.history })
  return Stream.map(Stream.fromQueue(live), (decision): ReportedDecision => ({
    ...decision,
    node: config.node.id
  }))
})

/** What the other agents decide from now on. */
const newsOfOthers = Effect.fnUntraced(function* () {
  let known = new Set((yield* decisionsOfOthers(askedFor.atMost)).map(keyOf))
  const unknown = (now: ReadonlyArray<ReportedDecision>) => now.filter((decision) => !known.has(keyOf(decision)))
  const news = Effect.gen(function* () {
    const latest = yield* decisionsOfOthers(askedFor.usually)
    const now = unknown(latest).length < askedFor.usually ? latest : yield* decisionsOfOthers(askedFor.atMost)
    const found = unknown(now)
    known = new Set(now.map(keyOf))
    return found.filter((decision) => !leavesItToOthers(decision))
  })
  return Stream.fromEffectSchedule(news, Schedule.spaced(askInterval)).pipe(Stream.flattenIterable)
})

const keyOf = ({ at, group, node }: ReportedDecision): string => JSON.stringify([node, group, at])

const decisionsOfOthers = (limit: number) => Effect.map(askOthers(limit), ({ answers }) => answers.flatMap(decisionsIn))
