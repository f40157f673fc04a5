/** Everything that happened, from the three places where the API tells of it, as one list and as lanes over time. */
import type { ShardsReport } from "@coterie/rebalancer/internal/ShardsApi"

import type { HistoryReport } from "../../src/features/groups/responses.ts"
import type { MemberReport } from "../../src/features/members/responses.ts"
import type { AgentEvent } from "../../src/runtime/events/AgentEvent.ts"
import { describeArrival, movesOf, type Tone } from "../kit.ts"

/** One line of the timeline. */
export interface Happening {
  readonly key: string
  /** By the agent's clock, in ms since 1970. */
  readonly atMs: number
  readonly kind: "member" | "leader" | "shards" | "notice"
  readonly tone: Tone
  readonly what: string
  readonly why: string
}

const memberChanges = {
  joined: ["good", "joined"],
  updated: ["idle", "changed"],
  restarted: ["info", "restarted"],
  suspected: ["warn", "is suspect"],
  recovered: ["good", "is alive again"],
  failed: ["bad", "is dead"],
  left: ["idle", "left"]
} as const

const noticeTones = new Map<string, Tone>([
  ["TroubleBegan", "warn"],
  ["TroubleEnded", "good"],
  ["ReloadFailed", "warn"]
])

/**
 * The events of members, and notices. Changes of leaders are left to the history, which has their causes, as far as it
 * knows them.
 */
export const fromEvents = (
  events: ReadonlyArray<AgentEvent>,
  changes: ReadonlyArray<Change> | undefined
): ReadonlyArray<Happening> =>
  events.flatMap((event): ReadonlyArray<Happening> => {
    const head = { key: `event ${event.id}`, atMs: Date.parse(event.at), why: "" }
    if (event._tag === "member") {
      const [tone, words] = memberChanges[event.change]
      return [{ ...head, kind: "member", tone, what: `${event.member} ${words}`, why: event.reason }]
    }
    if (event._tag === "notice")
      return event.notice === "StoreLeader" && changes !== undefined
        ? []
        : [{ ...head, kind: "notice", tone: noticeTones.get(event.notice) ?? "idle", what: event.reason }]
    // Features have further kinds of event.
    if (!("term" in event)) return []
    if (event.leader === undefined)
      return [
        {
          ...head,
          kind: "leader",
          tone: "warn",
          what: "The agents have no leader",
          why: `term ${event.term} ended`
        }
      ]
    return changes?.some(({ group, term }) => group === undefined && term === event.term) === true
      ? []
      : [{ ...head, kind: "leader", tone: "info", what: `${event.leader} leads the agents` }]
  })

type Change = HistoryReport["changes"][number]

const causes: Record<string, string> = {
  operator: "an operator asked for it",
  locality: "the agents found a better place",
  drain: "its node is draining",
  pin: "it is pinned there",
  decommission: "the old leader is being taken out",
  replicas: "the old leader's replica is being removed"
}

const describeCause = ({ cause, from }: Change): string => {
  if (cause === undefined)
    return from === undefined ? "the first leader seen" : "elected, because the leader was lost or resigned"
  const asked = cause.who === undefined ? (causes[cause.kind] ?? cause.kind) : `${cause.who} asked for it`
  return cause.reason === undefined ? asked : `${asked}: ${cause.reason}`
}

/** Changes of leaders, with their causes. */
export const fromHistory = (changes: ReadonlyArray<Change>): ReadonlyArray<Happening> =>
  changes.map((change, index) => ({
    key: `leader ${change.group} ${change.term ?? index} ${change.to}`,
    atMs: Date.parse(change.at),
    kind: "leader",
    tone: "info",
    what: `${change.to} leads ${change.group ?? "the agents"}${change.from === undefined ? "" : `, after ${change.from}`}`,
    why: describeCause(change)
  }))

/** Moves of shards. `readAtMs` is the agent's time of the answer. */
export const fromShards = (spaces: ShardsReport["spaces"], readAtMs: number): ReadonlyArray<Happening> =>
  spaces.flatMap((space) =>
    movesOf(space).map((arrival) => ({
      key: `shards ${space.name} ${arrival.owner} ${arrival.shards.join()}`,
      atMs: readAtMs - arrival.ageMs,
      kind: "shards",
      tone: arrival.owner === undefined ? "warn" : "info",
      what: describeArrival(arrival, space.name),
      why: arrival.reason
    }))
  )

/** From `fromMs` until the next stretch, a lane has this value. */
export interface Stretch<Value extends string> {
  readonly fromMs: number
  readonly value: Value
  readonly why: string
}

/** The states of a member, oldest first, as far back as the events go. */
export const stretchesOfMember = (
  { id, reason = "", sinceMs, state }: MemberReport,
  events: ReadonlyArray<AgentEvent>,
  readAtMs: number
): ReadonlyArray<Stretch<MemberReport["state"]>> => {
  const changes = events.flatMap((event) =>
    event._tag === "member" && event.member === id && event.from !== event.to
      ? { fromMs: Date.parse(event.at), value: event.to, why: event.reason }
      : []
  )
  return changes.length > 0 ? changes : [{ fromMs: readAtMs - sinceMs, value: state, why: reason }]
}

/** The leaders of one group, oldest first. The leader before the first change is drawn from `startMs` on. */
export const stretchesOfLeaders = (changes: ReadonlyArray<Change>, startMs: number): ReadonlyArray<Stretch<string>> => {
  const [first] = changes
  const before =
    first?.from === undefined || Date.parse(first.at) < startMs
      ? []
      : [{ fromMs: startMs, value: first.from, why: "the first leader seen" }]
  return [
    ...before,
    ...changes.map((change) => ({
      fromMs: Date.parse(change.at),
      value: change.to,
      why: describeCause(change)
    }))
  ]
}

/** The agents' leaders as this agent saw them, with the times in which there was none. */
export const stretchesOfAgentsLeaders = (events: ReadonlyArray<AgentEvent>): ReadonlyArray<Stretch<string>> =>
  events.flatMap((event) =>
    event._tag === "leader"
      ? { fromMs: Date.parse(event.at), value: event.leader ?? "no leader", why: `term ${event.term}` }
      : []
  )
