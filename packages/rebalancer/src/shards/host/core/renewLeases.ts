/**
 * A host renews its leases at every interval, and immediately when the coordinator asks or the host has news.
 *
 * A renewal contains only what the coordinator of this term does not know yet. That is repeated until a response
 * acknowledges it.
 */
import type { HostWork, Renewal, ShardLoads } from "../../core/messages.ts"
import { listBytesMax, tokensPerList } from "../../core/messageSize.ts"
import type { HostState, HostStep } from "./hostState.ts"

/** Sends a renewal when it is time. Nobody is asked while nobody is known to coordinate. */
export const renewWhenDue = ({ effects, nowMillis, state }: HostStep): void => {
  if (state.coordinator === undefined || nowMillis < state.renewAtMillis) return
  state.renewedAtMillis = nowMillis
  state.renewAtMillis = nowMillis + state.intervalMillis
  effects.push({ _tag: "Renew", to: state.coordinator, renewal: writeRenewal(state, nowMillis) })
}

/**
 * Renews at the next `Tick`, which is due now: all news of one moment travel together. Renewals are a millisecond
 * apart, as their times tell them apart.
 */
export const renewSoon = ({ nowMillis, state }: HostStep): void => {
  state.renewAtMillis = Math.min(state.renewAtMillis, Math.max(nowMillis, state.renewedAtMillis + 1))
}

/** Notes what the answered renewal told. Returns whether there is more to tell. */
export const noteAnswered = (state: HostState, sentAtMillis: number): boolean => {
  for (const [shard, toldAtMillis] of state.letGo) if (toldAtMillis <= sentAtMillis) state.letGo.delete(shard)
  let isMore = state.letGo.size > 0
  for (const hosted of state.shards.values()) {
    hosted.isReported ||= hosted.toldAtMillis <= sentAtMillis
    isMore ||= !hosted.isReported && hosted.phase !== "ending"
  }
  return isMore
}

const writeRenewal = (state: HostState, nowMillis: number): Renewal => {
  const shards = writeShards(state, nowMillis)
  const isLong = shards.owned.length + shards.letGo.length > 0
  const loads = isLong ? undefined : nextLoads(state)
  const report = isLong ? undefined : state.report
  if (report !== undefined) state.report = undefined
  const { capacity, proof, run, space, zone } = state.options
  const { copies, deaths, draining, heard, leaving, term, termBy } = state
  return {
    space,
    run,
    ...(proof === undefined ? {} : { proof }),
    sentAtMillis: nowMillis,
    term,
    termBy,
    ...(heard === undefined ? {} : { heard }),
    ...shards,
    table: state.owners.known,
    capacity,
    draining: draining || leaving,
    ...(loads === undefined ? {} : { loads }),
    ...(report === undefined ? {} : { report }),
    ...(zone === undefined ? {} : { zone }),
    ...(copies === undefined ? {} : { copies }),
    ...deaths,
    work: writeWork(state),
    ...writeAges(state, nowMillis)
  }
}

const failingMax = 100

const writeWork = ({ shards }: HostState): HostWork => {
  const failing: Array<number> = []
  let starting = 0
  let running = 0
  for (const [shard, { phase, work }] of shards) {
    if (phase !== "running") continue
    if (work === undefined) starting++
    else if (work === "running") running++
    else if (failing.length < failingMax) failing.push(shard)
  }
  return { starting, running, failing }
}

const writeAges = (
  { options, rolloutUntilMillis = -Infinity, startedAtMillis }: HostState,
  nowMillis: number
): Pick<Renewal, "uptimeMillis" | "rolloutMillis"> =>
  options.tellsUptime !== true || startedAtMillis === undefined
    ? {}
    : {
        uptimeMillis: nowMillis - startedAtMillis,
        ...(rolloutUntilMillis > nowMillis && { rolloutMillis: rolloutUntilMillis - nowMillis })
      }

/**
 * Takes the oldest entries first, so each renewal repeats what earlier ones sent. Any later response then acknowledges
 * those too.
 */
const writeShards = (state: HostState, nowMillis: number): Pick<Renewal, "owned" | "letGo" | "ending"> => {
  // A renewal has two lists of tokens.
  const room = tokensPerList(state.options.space.shards, state.term)
  const owned: Array<number> = []
  const ending: Array<number> = []
  for (const [shard, hosted] of state.shards) {
    if (hosted.phase === "ending") {
      if (ending.length < room / 2) ending.push(shard)
    } else if (!hosted.isReported && owned.length < room) {
      owned.push(shard, hosted.token)
      hosted.toldAtMillis = Math.min(hosted.toldAtMillis, nowMillis)
    }
  }
  const letGo: Array<number> = []
  for (const [shard, toldAtMillis] of state.letGo) {
    if (letGo.length >= room) break
    letGo.push(shard, state.spentTokens[shard] ?? 0)
    state.letGo.set(shard, Math.min(toldAtMillis, nowMillis))
  }
  return { owned, letGo, ending }
}

/** Loads are told once, in parts: what is lost will be measured again. */
const nextLoads = (state: HostState): ShardLoads | undefined => {
  const { loads } = state
  if (loads === undefined) return undefined
  const { amounts, dimensions } = loads
  const room = Math.floor(listBytesMax / numberBytesMax / (1 + dimensions.length)) * (1 + dimensions.length)
  state.loads = amounts.length > room ? { dimensions, amounts: amounts.slice(room) } : undefined
  return { dimensions, amounts: amounts.slice(0, room) }
}

/** A number with all its digits, and a comma. */
const numberBytesMax = 25
