/**
 * The checker: which promises of `runShards` a history breaks. Each rule allows for a process that stood still at any
 * moment.
 */
import { channelRules } from "./channelRules.ts"
import {
  type Call,
  type CallKind,
  callsOf,
  type EventOf,
  eventsOf,
  type Finding,
  type History,
  isAcknowledgedWrite,
  type Outcome,
  type Rule
} from "./History.ts"
import { missingService, recoveryMillis } from "./missingService.ts"
import { stateRules } from "./stateRules.ts"

/** A broken promise. */
export interface Violation extends Finding {
  readonly rule: keyof typeof rules
}

/** How long after its limit a promise may settle, in the time that its process was awake. */
export const graceMillis = 1000

/** All violations, earliest first. */
export const checkHistory = (history: History): ReadonlyArray<Violation> => {
  const calls = callsOf(history.events)
  return (Object.keys(rules) as ReadonlyArray<Violation["rule"]>)
    .flatMap((rule) => rules[rule](history, calls).map(({ at, detail }) => ({ rule, at, detail })))
    .toSorted((left, right) => left.at - right.at)
}

const ranTwice: Rule = (_, calls) =>
  calls
    .filter(({ handled }) => handled.length > 1)
    .map(({ called, handled }) => ({
      at: called.at,
      detail: `the handler of call ${called.id} (${called.kind}) ran ${handled.length} times, in ${processesOf(handled)}`
    }))

/** Also when the handler ran after the caller was told. */
const notRunButRan: Rule = (_, calls) =>
  calls.flatMap(({ called, handled, returned }) =>
    returned?.outcome === "notRun" && handled.length > 0
      ? {
          at: returned.at,
          detail: `call ${called.id} (${called.kind}) ran in ${processesOf(handled)}, but was reported as not run: ${returned.detail}`
        }
      : []
  )

/** What a caller may learn from a handler. A write fails when the database refuses it or is down. */
const handlerOutcomes: Readonly<Record<CallKind, ReadonlyArray<Outcome>>> = {
  read: ["answered"],
  write: ["answered", "failed"],
  lateWrite: ["answered", "failed"],
  throw: ["failed"],
  hang: [],
  unsendable: []
}

const wrongOutcome: Rule = (_, calls) =>
  calls.flatMap(({ called: { id, kind }, handled, returned }) => {
    if (returned === undefined || returned.outcome === "notRun" || returned.outcome === "unknown") return []
    const found = (problem: string): Finding => ({
      at: returned.at,
      detail: `call ${id} (${kind}) ended as ${returned.outcome}, ${problem}`
    })
    if (handled.length === 0) return found("but no handler ran")
    if (!handlerOutcomes[kind].includes(returned.outcome)) return found("which its handler cannot cause")
    return returned.isIntact === true ? [] : found("but not with what its handler gave")
  })

const lostWrite: Rule = ({ stored }, calls) =>
  calls
    .filter((call) => isAcknowledgedWrite(call) && !stored.has(call.called.id))
    .map(({ called, handled }) => ({
      at: called.at,
      detail: `write ${called.id} was acknowledged by ${processesOf(handled)}, but is not in the database`
    }))

/** While no shard moves, each call of the burst gets its answer. */
const lostCall: Rule = ({ events }, calls) =>
  eventsOf(events, "CalmBurst").flatMap(({ at, prefix }) => {
    const burst = calls.filter(({ called }) => called.id.startsWith(prefix))
    const lost = burst.filter(({ returned }) => returned?.outcome !== "answered")
    const end = Math.max(...burst.map(({ returned }) => returned?.at ?? at))
    const hasMoved = eventsOf(events, "Ended").some((ended) => ended.at >= at && ended.at <= end)
    if (lost.length === 0 || hasMoved) return []
    const example = lost[0]?.returned?.detail ?? "it never returned"
    return { at, detail: `${lost.length} of ${burst.length} calls got no answer without a fault: ${example}` }
  })

/**
 * A token is given out once, and an owner's token is the highest so far. Work that starts late in a process that stood
 * still may have a lower one, but then its `check()` fails.
 */
const tokenFell: Rule = ({ events }) =>
  [...Map.groupBy(eventsOf(events, "Started"), ({ shard }) => shard).values()].flatMap((starts) =>
    starts.flatMap(({ at, isOwner, process, shard, token }, index) => {
      const before = starts
        .slice(0, index)
        .findLast((start) => start.token === token || (isOwner && start.token > token))
      if (before === undefined) return []
      const detail = `shard ${shard} started in ${process} with token ${token}, after token ${before.token} in ${before.process}`
      return { at, detail }
    })
  )

/** Once a later owner has started, `check()` fails in every earlier one. */
const twoOwners: Rule = ({ events }) => {
  const newest = new Map<number, EventOf<"Started">>()
  const findings: Array<Finding> = []
  for (const event of events) {
    if (event._tag === "Started" && event.isOwner) newest.set(event.shard, event)
    if (event._tag !== "Handled" || !event.isOwner) continue
    const { at, process, shard, token } = event
    const owner = newest.get(shard)
    if (owner === undefined || (owner.process === process && owner.token === token)) continue
    const detail = `${process} still owned shard ${shard} with token ${token} after it started in ${owner.process} with token ${owner.token}`
    findings.push({ at, detail })
  }
  return findings
}

/**
 * A promise settles within its limit, and before its process ends by itself. A signal may end a process with promises
 * open.
 */
const openPromise: Rule = ({ events }) => {
  const settled = new Map(
    (["Returned", "Settled", "Read", "ReadFailed"] as const)
      .flatMap((tag) => eventsOf(events, tag))
      .map((event) => [event.id, event])
  )
  const last = new Map(events.flatMap((event) => ("awakeMillis" in event ? [[event.process, event]] : [])))
  const exited = new Set(eventsOf(events, "Exiting").map(({ process }) => process))
  return (["Called", "Invoked", "Asked"] as const)
    .flatMap((tag) => eventsOf(events, tag))
    .flatMap((made) => {
      const { at, awakeMillis, id, limitMillis = Infinity, process } = made
      const name = nameOf(made)
      const openMillis = (settled.get(id) ?? last.get(process) ?? made).awakeMillis - awakeMillis
      if (openMillis > limitMillis + graceMillis)
        return { at, detail: `${name} was open for ${openMillis} ms; its limit is ${limitMillis} ms` }
      return exited.has(process) && !settled.has(id) ? { at, detail: `${name} never settled` } : []
    })
}

const nameOf = (made: EventOf<"Called" | "Invoked" | "Asked">): string => {
  if (made._tag === "Invoked") return `${made.method}() of ${made.process}`
  return made._tag === "Called" ? `call ${made.id} (${made.kind})` : `read ${made.id} (${made.level})`
}

const shardNotRunning: Rule = ({ events, shards }) =>
  eventsOf(events, "Calm").flatMap((calm) => {
    const missing = missingService(events, calm, shards)
    return missing === undefined
      ? []
      : { at: calm.at, detail: `in ${recoveryMillis / 1000} s without a fault, ${missing}` }
  })

const badExit: Rule = ({ events }) =>
  eventsOf(events, "BadExit").map(({ at, detail, process }) => ({ at, detail: `${process} ${detail}` }))

const rules = {
  ranTwice,
  notRunButRan,
  wrongOutcome,
  lostWrite,
  lostCall,
  tokenFell,
  twoOwners,
  openPromise,
  shardNotRunning,
  badExit,
  ...channelRules,
  ...stateRules
}

const processesOf = (handled: Call["handled"]): string =>
  [...new Set(handled.map(({ process }) => process))].join(" and ")
