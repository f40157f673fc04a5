/**
 * The coordinator's response to a renewal. The core decides and builds the response first. Its shell then checks that
 * this node still leads, and sends exactly that response. In the opposite order, a coordinator that stalled in between
 * could grant leases after it was deposed.
 */
import { termEnd } from "../../core/fencingToken.ts"
import type { Listing, OwnedShards, RefusalReason, Renewal, TableChanges } from "../../core/messages.ts"
import { listBytesMax, tokensPerList } from "../../core/messageSize.ts"
import { tellChanges } from "./changeLog.ts"
import { type CoordinatorState, type CoordinatorTurn, signatureOf } from "./coordinatorState.ts"
import { takeLetGo } from "./freeShards.ts"
import { takeDeaths, tellDeaths } from "./holdBack.ts"
import { isDeaf, mayTake } from "./hostCondition.ts"
import { confirmListing } from "./hostListing.ts"
import { awaitsReport, noteReport, unreportedAreFreeAt } from "./hostRecord.ts"
import { giveShards } from "./moveShards.ts"
import { hasProvedItself, takeWork } from "./probation.ts"
import { noteStart, noteStop, tellRollout } from "./rollout.ts"
import { hostOf, openSpace, ownerOfShard, type Space, type SpaceHost } from "./space.ts"
import { takeLoads } from "./spaceLoads.ts"
import { writeRoles } from "./standbys/copyRoles.ts"
import { awaitsCopies, countMissing, readersOf } from "./standbys/reconcileCopies.ts"
import { isStateful, takeCopies } from "./standbys/shardSetCopies.ts"
import { takeReports } from "./takeOver.ts"
import { isAtRest, noteHosts } from "./whenToPlan.ts"

/**
 * Takes in what the host says, gives it what is free and meant for it, and answers. Returns the space, or undefined
 * when the host is refused.
 */
export const answerRenewal = (turn: CoordinatorTurn, from: string, renewal: Renewal): Space | undefined => {
  const { effects, nowMillis, state } = turn
  const { run, sentAtMillis } = renewal
  if (obeysAnother(state, renewal)) {
    effects.push({ _tag: "Dropped", reason: "higherTerm" })
    // A term this high is corrupt. Outbidding it could leave no room for fencing tokens.
    if (renewal.term < termEnd / 2) effects.push({ _tag: "Outranked", term: renewal.term })
    return undefined
  }
  if (state.ended.has(run)) return undefined
  state.wanted.delete(from)
  const space = findSpace(turn, renewal)
  space.lastHost = undefined
  if (space.settings.shards !== renewal.space.shards) {
    const reason: RefusalReason = {
      _tag: "OtherCount",
      shards: renewal.space.shards,
      expected: space.settings.shards
    }
    effects.push({
      _tag: "Answer",
      answer: { _tag: "Refusal", ...signatureOf(state), run, sentAtMillis, reason }
    })
    return undefined
  }
  const host = hostOf(space, from, renewal, nowMillis)
  if (noteRenewal(turn, space, host, renewal)) noteHosts(turn, space)
  takeDeaths(turn, space, host, renewal)
  noteReport(turn, renewal)
  takeReports(turn, space, host, renewal)
  takeLetGo(turn, space, host, renewal)
  if (renewal.loads !== undefined) takeLoads(space.loads, space.settings.shards, renewal.loads)
  giveShards(turn, space, host)
  if (isStateful(space)) countMissing(turn, space)
  answer(turn, space, host, renewal)
  return space
}

const obeysAnother = ({ id, term, unrecorded }: CoordinatorState, renewal: Renewal): boolean =>
  renewal.term > term ||
  (renewal.term > unrecorded.above && renewal.term < unrecorded.below) ||
  (renewal.term === term && id !== undefined && renewal.termBy !== id)

/**
 * Until the number of shards is established, a host that an earlier coordinator served overrules a new host that names
 * another number.
 */
const findSpace = ({ nowMillis, state }: CoordinatorTurn, { owned, space: settings, table }: Renewal): Space => {
  const known = state.spaces.get(settings.name)
  // Having a term proves nothing: a refused host learns it too, so two hosts would overrule each other forever.
  const wasServed = table.version > 0 || owned.length > 0
  if (known !== undefined && (known.isEstablished || !wasServed || known.settings.shards === settings.shards))
    return known
  const opened = openSpace(settings, nowMillis)
  if (state.record.accountedAtMillis !== undefined) opened.succession = "counted"
  state.spaces.set(settings.name, opened)
  return opened
}

/**
 * Returns whether the host is new, or its capacity or draining has changed. Ignores a renewal that a later one has
 * overtaken.
 */
const noteRenewal = (turn: CoordinatorTurn, space: Space, host: SpaceHost, renewal: Renewal): boolean => {
  const { nowMillis, state } = turn
  if (renewal.sentAtMillis <= host.sentAtMillis) return false
  const { capacity, draining, ending, heard, term } = renewal
  const isFirst = host.sentAtMillis === Number.NEGATIVE_INFINITY
  const isNews = isFirst || host.capacity !== capacity || host.draining !== draining
  if (isFirst) noteStart(turn, space, host, renewal)
  if (draining && !host.draining) noteStop(turn, space, host)
  host.sentAtMillis = renewal.sentAtMillis
  host.seenAtMillis = nowMillis
  host.capacity = capacity
  host.draining = draining
  if (renewal.report !== undefined) host.report = renewal.report
  host.zone = renewal.zone
  if (renewal.copies !== undefined) takeCopies(turn, space, host, renewal.copies)
  if (host.ending.size + ending.length > 0) noteEnding(space, host, new Set(ending))
  if (term === state.term && heard !== undefined && heard.sentAtMillis > host.heardMillis) {
    host.heardMillis = heard.sentAtMillis
    host.heardAtMillis = nowMillis
    confirmListing(host.listing, heard.version)
  }
  takeWork(turn, space, host, renewal)
  return isNews
}

const noteEnding = (space: Space, host: SpaceHost, ending: ReadonlySet<number>): void => {
  if (host.holdsUpMove === true && [...host.ending].some((shard) => !ending.has(shard))) {
    host.holdsUpMove = false
    space.isUnfinished = true
  }
  host.ending = ending
}

const answer = (
  turn: CoordinatorTurn,
  space: Space,
  host: SpaceHost,
  { run, sentAtMillis, table: known }: Renewal
): void => {
  const { effects, nowMillis, state } = turn
  const { intervalMillis, leaseMillis } = state.timing
  const hears = !isDeaf(state, host, nowMillis)
  if (hears) host.listedAtMillis = nowMillis
  const listing = hears ? writeListing(space, host, state.term) : undefined
  const table = writeTable(space, host, known.term === state.term ? known.version : 0)
  host.tableVersion = table.version
  const more = table.version < space.log.version || (listing !== undefined && listing.version < host.listing.version)
  // After an outage no shard starts until every host has confirmed an answer.
  const mustConfirm = state.outageEndsAtMillis !== undefined && host.heardMillis === -Infinity
  const isSettled = isAtRest(space) && !awaitsCopies(space, nowMillis)
  effects.push({
    _tag: "Answer",
    answer: {
      _tag: "Leases",
      ...signatureOf(state),
      run,
      sentAtMillis,
      leaseMillis,
      intervalMillis,
      ...(listing === undefined ? {} : { listing, ...tellGrace(state, nowMillis) }),
      table,
      hasOthers: hasOthers(state, space, host, nowMillis),
      isSettled,
      isReady: isSettled && hasProvedItself(space, host),
      ...tellRollout(space, host, nowMillis),
      ...tellDeaths(turn, space, host),
      more: more || mustConfirm || awaitsReport(state, run, nowMillis),
      ...(isStateful(space) && host.copies !== undefined ? { roles: writeRoles(state, space, host, nowMillis) } : {})
    }
  })
}

/**
 * How long a host may keep shards that it has not reported yet: until this coordinator would treat them as free. It is
 * never longer than a lease, because the next coordinator may wait no longer than that.
 */
const tellGrace = (state: CoordinatorState, nowMillis: number): { graceMillis?: number } => {
  const { outageEndsAtMillis = Infinity, timing } = state
  const leftMillis = Math.min(unreportedAreFreeAt(state), outageEndsAtMillis) - nowMillis
  return leftMillis > 0 ? { graceMillis: Math.min(leftMillis, timing.leaseMillis) } : {}
}

const hasOthers = (state: CoordinatorState, space: Space, host: SpaceHost, nowMillis: number): boolean => {
  for (const other of space.hosts.values()) if (other !== host && mayTake(state, other, nowMillis)) return true
  return false
}

const writeListing = (space: Space, { listing }: SpaceHost, term: number): Listing => {
  const { settings, stopping, tokens } = space
  const run: Array<number> = []
  const stop: Array<number> = []
  const room = 2 * tokensPerList(settings.shards, term)
  let { version } = listing
  for (const [shard, changedAt] of listing.news) {
    if (run.length + stop.length >= room) {
      version = changedAt - 1
      break
    }
    const list = stopping[shard] === 1 ? stop : run
    list.push(shard, tokens[shard] ?? 0)
  }
  return { since: listing.confirmed, version, run, stop }
}

/**
 * Consecutive changes with the same owner and token share one entry. After a start or a failover, nearly all of them
 * do.
 */
const writeTable = (space: Space, { zone }: SpaceHost, since: number): TableChanges => {
  const owners: Array<OwnedShards & { readonly shards: Array<number> }> = []
  const shardBytes = String(space.settings.shards).length + 1
  let bytes = 0
  const version = tellChanges(space.log, since, (shard) => {
    const node = ownerOfShard(space, shard)?.node
    const token = space.tokens[shard] ?? 0
    const readers = isStateful(space) ? readersOf(space, shard, zone) : undefined
    const last = owners.at(-1)
    const isSame = last?.token === token && last.node === node && String(last.readers) === String(readers)
    bytes += shardBytes + (isSame ? 0 : entryBytes + nameBytes(node, readers))
    if (bytes > listBytesMax) return false
    if (isSame) last.shards.push(shard)
    else
      owners.push({
        ...(node === undefined ? {} : { node }),
        token,
        shards: [shard],
        ...(readers && { readers })
      })
    return true
  })
  return { since, version, owners }
}

const nameBytes = (node = "", readers?: ReadonlyArray<string>): number =>
  2 * (node.length + (readers === undefined ? 0 : JSON.stringify({ readers }).length))

/** The size of an entry, without its shards and the name of its node. */
const entryBytes = 60
