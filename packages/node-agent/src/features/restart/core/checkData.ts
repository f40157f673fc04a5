/** Whether the data is back after a turn. */
import type { ReplicaCopy, ReplicaGroup } from "@coterie/election"
import { fewOf, findingKey, groupName } from "@coterie/election/rules"

import { diagnose } from "../../../engines/core/diagnose.ts"
import { titleOf } from "../../../engines/core/leadership.ts"
import type { TurnResult, Sample, View } from "./RestartRequest.ts"

/** What is wrong with the data, one sentence each. */
interface DataCheck {
  /** What is missing, and where it may still be. */
  readonly lost?: string
  /** What cannot be checked yet. */
  readonly pending?: string
}

/** A server may answer a moment before the engine lists its groups again. */
const listingMillisMax = 30_000

/**
 * What the checks after a turn keep of a view. A reading that has failed counts too, since it shows when a lone server
 * stopped.
 */
export const sampleOf = (view: View | undefined, atMillis: number): Sample => {
  const copies = view?.reading.groups.flatMap((group) => group.copies.filter(({ keys }) => keys !== undefined))
  const keysOf = new Map(copies?.map(({ keys, member }) => [member, keys]))
  return {
    atMillis,
    findings: new Set(view && diagnose(view.reading).findings.map(findingKey)),
    loneGroups: new Set(view?.reading.groups.filter((group) => group.copies.length === 1).map(titleOf)),
    nodes: new Map(view?.nodes.map(({ name, runId }) => [name, { runId, keys: keysOf.get(name) }]))
  }
}

/**
 * Checks the groups of the nodes that are `back`: restarted and caught up. It skips those whose loss the operator has
 * accepted.
 */
export const checkData = (
  { before, forfeited = [], groups = [] }: TurnResult,
  samples: ReadonlyArray<Sample>,
  { reading }: View,
  back: ReadonlyArray<string>
): ReadonlyArray<DataCheck> => {
  const byTitle = new Map(reading.groups.map((group) => [titleOf(group), group]))
  const samplesOf = (name: string) => {
    const old = before.find((node) => node.name === name)?.runId
    return samples.map(({ atMillis, nodes }) => {
      const { keys, runId } = nodes.get(name) ?? {}
      return { atMillis, keys, isNew: runId !== undefined && runId !== old }
    })
  }
  return groups
    .filter((group) => !forfeited.includes(titleOf(group)))
    .flatMap((was) => {
      const name = was.copies.find(({ member }) => back.includes(member))?.member
      if (name === undefined) return []
      if (was.position === undefined) {
        const { leader = "" } = was
        // After a failover the server has copied the new primary's keys, whatever it loaded.
        const now = reading.groups.find((group) => group.rule === "promotion" && group.leader === leader)
        return now === undefined || !back.includes(leader) ? [] : checkKeys(now, samplesOf(leader))
      }
      const now = byTitle.get(titleOf(was))
      if (now !== undefined) return checkPosition(was, heardOf(now, reading), name)
      // A group with other replicas is gone only if a user has deleted it.
      if (was.copies.length > 1) return []
      // One late response leaves the group out of a reading too.
      const listedAt = samples.findLastIndex(({ loneGroups }) => loneGroups.has(titleOf(was)))
      return uptimeIn(samplesOf(name).slice(listedAt + 1)) < listingMillisMax
        ? [{ pending: `${name} does not have ${groupName(was)} yet` }]
        : [{ lost: `${groupName(was)} is gone since ${name} restarted; ${inOldDirectory(name)}` }]
    })
}

/** Without its leader's response, a group's position may be that of a replica that is catching up. */
const heardOf = (group: ReplicaGroup, { members }: View["reading"]): ReplicaGroup =>
  group.position !== undefined && members.some(({ name, silence }) => name === group.leader && silence !== undefined)
    ? { ...group, position: { ...group.position, value: undefined } }
    : group

const inOldDirectory = (name: string): string =>
  `the data may still be in the directory that ${name} used before, so check its configuration and its volumes`

const checkPosition = (was: ReplicaGroup, now: ReplicaGroup, name: string): ReadonlyArray<DataCheck> => {
  const before = was.position
  const after = now.position
  if (before?.value === undefined || after === undefined) return []
  // A client may create a lost group again, so a new one is the user's doing only if other replicas stayed up.
  if (was.copies.length > 1 && before.created !== after.created) return []
  const what = `the ${before.name} of ${groupName(was)}`
  if (after.value === undefined) return [{ pending: `${what} cannot be read` }]
  const fall = `${what} fell from ${before.value} to ${after.value} when ${name} restarted`
  return after.value < before.value ? [{ lost: `data is missing: ${fall}; ${inOldDirectory(name)}` }] : []
}

const checkKeys = ({ copies, leader }: ReplicaGroup, samples: ReadonlyArray<KeySample>): ReadonlyArray<DataCheck> => {
  const counts = missingKeys(samples)
  if (counts === undefined) return []
  const fuller = copies
    .filter(({ keys, member }) => member !== leader && (keys?.withoutExpiry ?? 0) > counts.after)
    .map(({ member }) => member)
  const sentences = [
    `keys are missing: ${leader} had ${counts.before} keys without expiry, and came back with ${counts.after}`,
    "they may still be in a snapshot or an AOF that it did not load, so copy its data directory before it saves again",
    ...(fuller.length === 0 ? [] : [`they are also on ${fewOf(fuller)}, but only until the next full sync`])
  ]
  return [{ lost: sentences.join("; ") }]
}

/** A server's counts at one reading; none while it is down. */
interface KeySample {
  readonly atMillis: number
  /** Whether the new process gave them. */
  readonly isNew: boolean
  readonly keys: ReplicaCopy["keys"]
}

/** An agent's reading may be this much older than its sample. */
const readingAgeMillis = 2000

/** Two samples that are closer than this show noise, and not a rate. */
const spanMillisMin = 500

/** A steady count may still dip by this many keys plus this share, unless clients have never removed as many. */
const noise = { keys: 20, share: 0.02 }

/** For how long the samples have shown the new process, in ms. */
const uptimeIn = (samples: ReadonlyArray<KeySample>): number => {
  const times = samples.filter(({ isNew }) => isNew).map(({ atMillis }) => atMillis)
  return (times.at(-1) ?? 0) - (times[0] ?? 0)
}

/**
 * The keys without expiry before the stop and after the start, if more are missing than clients can have removed.
 * Clients also remove keys until the moment the server stops, so the counts need not be equal. Samples are oldest
 * first.
 */
const missingKeys = (
  samples: ReadonlyArray<KeySample>
): { readonly before: number; readonly after: number } | undefined => {
  const old = samples.flatMap(({ atMillis, isNew, keys }) => (isNew || !keys ? [] : [{ atMillis, ...keys }]))
  const last = old.at(-1)
  const now = samples.findLast(({ isNew }) => isNew)?.keys
  const stopped = samples.find(({ atMillis }) => atMillis > (last?.atMillis ?? Infinity))
  if (last === undefined || now === undefined || stopped === undefined) return undefined
  const before = last.withoutExpiry
  const fallPerMilli = Math.max(
    ...old.map((one) => (one.withoutExpiry - before) / Math.max(last.atMillis - one.atMillis, spanMillisMin))
  )
  const untilStop =
    2 * fallPerMilli * (stopped.atMillis - last.atMillis + readingAgeMillis) +
    Math.min(last.removals, noise.keys + noise.share * before)
  // Later writes cannot change the count of loaded keys. It includes those that expire, so between these bounds it shows nothing.
  if (now.loaded !== undefined && now.loaded + untilStop >= last.total) return undefined
  if (now.loaded !== undefined && now.loaded + untilStop < before) return { before, after: now.loaded }
  // Most calls remove nothing when workers poll a queue, or clients renew an expiry. If such calls ran before, the count has shown their effect.
  const wereCalling = old.some(({ removals }) => removals < last.removals)
  const sinceStart =
    2 * fallPerMilli * uptimeIn(samples) +
    Math.min(now.removals, wereCalling ? noise.keys + noise.share * before : Infinity)
  const after = now.withoutExpiry
  return after + untilStop + sinceStart < before ? { before, after } : undefined
}
