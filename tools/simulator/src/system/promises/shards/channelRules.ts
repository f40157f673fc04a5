/** The checker's rules for streams and forwarded WebSockets, and what a run put to the test of them. */
import { eventsOf, type Finding, type HistoryEvent, type Rule } from "./History.ts"

/** How long after its client an owner's end may stay open: a closed connection shows only once a cut has healed. */
export const closingMillis = 15_000

/**
 * Each item is one above the last. A stream that does not resume starts at 1, also after each reopening that its reader
 * was told of.
 */
const wrongItem: Rule = ({ events }) => {
  const expected = new Map<string, number | undefined>()
  const resuming = new Set<string>()
  const findings: Array<Finding> = []
  for (const event of events) {
    if (event._tag === "Opening" && event.kind === "resuming") resuming.add(event.id)
    // Before its position has arrived, a stream that resumes is reopened like any other.
    if ((event._tag === "Opening" || event._tag === "Reopened") && !resuming.has(event.id)) expected.set(event.id, 1)
    if (event._tag !== "Item") continue
    const { at, id, number } = event
    const wanted = expected.get(id) ?? number
    if (number !== wanted) findings.push({ at, detail: `${id} gave item ${number} in place of ${wanted}` })
    expected.set(id, number + 1)
  }
  return findings
}

/** Failures that no fault of the trial explains. */
const failedStream: Rule = ({ events }) =>
  eventsOf(events, "Closed")
    .filter(
      ({ code }) =>
        ![undefined, "stopped", "noOwner", "unreachable", "starting", "timeout", "shardFailing"].includes(code)
    )
    .map(({ at, code, id }) => ({ at, detail: `${id} failed: ${code}` }))

/** A WebSocket is served by one ownership, and by none once a later owner has started. */
const servedTwice: Rule = ({ events }) => {
  const newest = new Map<number, number>()
  const servedBy = new Map<string, number>()
  const findings: Array<Finding> = []
  for (const event of events) {
    if (event._tag === "Started" && event.isOwner) newest.set(event.shard, event.token)
    if (event._tag !== "Echoed") continue
    const { at, id, isOwner, shard, token } = event
    const other = [servedBy.get(id), isOwner ? newest.get(shard) : token].find((one = token) => one !== token)
    if (other !== undefined) findings.push({ at, detail: `${id} was served with token ${token}, after token ${other}` })
    servedBy.set(id, token)
  }
  return findings
}

/** At the calm end of a run, no owner still serves what its client has closed, or what belongs to a shard that has left. */
const leftOpen: Rule = ({ events }) => {
  const calm = eventsOf(events, "CalmBurst").at(-1)?.at ?? -Infinity
  const lastAt = new Map(events.flatMap((event) => ("awakeMillis" in event ? [[event.process, event.at]] : [])))
  const clients = new Map(eventsOf(events, "Opening").map(({ id, process }) => [id, lastAt.get(process) ?? Infinity]))
  for (const { at, id } of eventsOf(events, "Closed")) clients.set(id, at)
  const ended = new Map(eventsOf(events, "Ended").map(({ at, shard, token }) => [`${shard} ${token}`, at]))
  const served = new Set(eventsOf(events, "Served").flatMap(({ at, id, token }) => (at < calm ? `${id} ${token}` : [])))
  return eventsOf(events, "Serving").flatMap(({ at, id, process, shard, token }) => {
    const over = Math.max(at, Math.min(clients.get(id) ?? Infinity, ended.get(`${shard} ${token}`) ?? Infinity))
    const isOpen = !served.has(`${id} ${token}`) && (lastAt.get(process) ?? 0) > calm
    return isOpen && over < calm - closingMillis ? { at: over, detail: `${process} never closed ${id}` } : []
  })
}

/** The rules by name. */
export const channelRules = { wrongItem, failedStream, servedTwice, leftOpen }

/**
 * A stream or a WebSocket of these processes that was open at this time and has neither had an item nor closed since;
 * undefined if there is none.
 */
export const stalledChannel = (
  events: ReadonlyArray<HistoryEvent>,
  since: { readonly at: number; readonly processes: ReadonlyArray<string> }
): string | undefined => {
  const going = new Set(
    [...eventsOf(events, "Closed"), ...eventsOf(events, "Item").filter(({ at }) => at > since.at)].map(({ id }) => id)
  )
  const stalled = eventsOf(events, "Opening").find(
    ({ at, id, process }) => at < since.at && since.processes.includes(process) && !going.has(id)
  )
  return stalled && `${stalled.id} is open and gets no items`
}

/** Counts of one run. */
export const channelCounts = (events: ReadonlyArray<HistoryEvent>) => {
  const openings = [...Map.groupBy(eventsOf(events, "Serving"), ({ id }) => id)]
  return {
    items: eventsOf(events, "Item").length,
    resumed: openings.filter(([id, servings]) => id.startsWith("resuming") && servings.length > 1).length,
    reopened: eventsOf(events, "Reopened").length,
    sockets: openings.filter(([id]) => id.startsWith("socket")).length
  }
}
