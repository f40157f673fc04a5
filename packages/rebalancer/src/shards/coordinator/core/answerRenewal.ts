/**
 * The coordinator's response to a renewal. The core decides and builds the response first. Its shell then checks that
 * this node still leads, and sends exactly that response. In the opposite order, a coordinator that stalled in between
 * could grant leases after it was deposed.
 */
import { termEnd } from "../../core/fencingToken.ts"
import type { Listing, OwnedShards, RefusalReason, Renewal, TableChanges } from "../../core/messages.ts"
import { listBytesMax, tokensPerList } from "../../core/messageSize.ts"
import { tellChanges } from "./changeLog.ts"
import { type CoordinatorState, type CoordinatorStep, signatureOf } from "./coordinatorState.ts"
import { takeLetGo } from "./freeShards.ts"
import { takeDeaths, tellDeaths } from "./holdBack.ts"
import { isDeaf, mayTake } from "./hostCondition.ts"
import { confirmListing } from "./hostListing.ts"
import { awaitsReport, noteReport, unreportedAreFreeAt } from "./hostRecord.ts"
import { takeLoads } from "./kindLoads.ts"
import { hostOf, openKind, ownerOfShard, type KindState, type KindHost } from "./kindState.ts"
import { giveShards } from "./moveShards.ts"
import { hasProvedItself, takeWork } from "./probation.ts"
import { noteStart, noteStop, tellRollout } from "./rollout.ts"
import { writeRoles } from "./standbys/copyRoles.ts"
import { isStateful, takeCopies } from "./standbys/kindCopies.ts"
import { awaitsCopies, countMissing, readersOf } from "./standbys/reconcileCopies.ts"
import { takeReports } from "./takeOver.ts"
import { isAtRest, noteHosts } from "./whenToPlan.ts"

/**
 * Takes in what the host says, gives it what is free and meant for it, and answers. Returns the kind, or undefined when
 * the host is refused.
 */
export const answerRenewal = (step: CoordinatorStep, from: string, renewal: Renewal): KindState | undefined => {
  const { effects, nowMillis, state } = step
  const { run, sentAtMillis } = renewal
  if (obeysAnother(state, renewal)) {
    effects.push({ _tag: "Dropped", reason: "higherTerm" })
    // A term this high is corrupt. Outbidding it could leave no room for fencing tokens.
    if (renewal.term < termEnd / 2) effects.push({ _tag: "Outranked", term: renewal.term })
    return undefined
  }
  if (state.ended.has(run)) return undefined
  state.wanted.delete(from)
  const kind = findKind(step, renewal)
  kind.lastHost = undefined
  if (kind.settings.shards !== renewal.space.shards) {
    const reason: RefusalReason = {
      _tag: "OtherCount",
      shards: renewal.space.shards,
      expected: kind.settings.shards
    }
    effects.push({
      _tag: "Answer",
      answer: { _tag: "Refusal", ...signatureOf(state), run, sentAtMillis, reason }
    })
    return undefined
  }
  const host = hostOf(kind, from, renewal, nowMillis)
  if (noteRenewal(step, kind, host, renewal)) noteHosts(step, kind)
  takeDeaths(step, kind, host, renewal)
  noteReport(step, renewal)
  takeReports(step, kind, host, renewal)
  takeLetGo(step, kind, host, renewal)
  if (renewal.loads !== undefined) takeLoads(kind.loads, kind.settings.shards, renewal.loads)
  giveShards(step, kind, host)
  if (isStateful(kind)) countMissing(step, kind)
  answer(step, kind, host, renewal)
  return kind
}

const obeysAnother = ({ id, term, unrecorded }: CoordinatorState, renewal: Renewal): boolean =>
  renewal.term > term ||
  (renewal.term > unrecorded.above && renewal.term < unrecorded.below) ||
  (renewal.term === term && id !== undefined && renewal.termBy !== id)

/**
 * Until the number of shards is established, a host that an earlier coordinator served overrules a new host that names
 * another number.
 */
const findKind = ({ nowMillis, state }: CoordinatorStep, { owned, space: settings, table }: Renewal): KindState => {
  const known = state.kinds.get(settings.name)
  // Having a term proves nothing: a refused host learns it too, so two hosts would overrule each other forever.
  const wasServed = table.version > 0 || owned.length > 0
  if (known !== undefined && (known.isEstablished || !wasServed || known.settings.shards === settings.shards))
    return known
  const opened = openKind(settings, nowMillis)
  if (state.record.accountedAtMillis !== undefined) opened.succession = "counted"
  state.kinds.set(settings.name, opened)
  return opened
}

/**
 * Returns whether the host is new, or its capacity or draining has changed. Ignores a renewal that a later one has
 * overtaken.
 */
const noteRenewal = (step: CoordinatorStep, kind: KindState, host: KindHost, renewal: Renewal): boolean => {
  const { nowMillis, state } = step
  if (renewal.sentAtMillis <= host.sentAtMillis) return false
  const { capacity, draining, ending, heard, term } = renewal
  const isFirst = host.sentAtMillis === Number.NEGATIVE_INFINITY
  const isNews = isFirst || host.capacity !== capacity || host.draining !== draining
  if (isFirst) noteStart(step, kind, host, renewal)
  if (draining && !host.draining) noteStop(step, kind, host)
  host.sentAtMillis = renewal.sentAtMillis
  host.seenAtMillis = nowMillis
  host.capacity = capacity
  host.draining = draining
  if (renewal.report !== undefined) host.report = renewal.report
  host.zone = renewal.zone
  if (renewal.copies !== undefined) takeCopies(step, kind, host, renewal.copies)
  if (host.ending.size + ending.length > 0) noteEnding(kind, host, new Set(ending))
  if (term === state.term && heard !== undefined && heard.sentAtMillis > host.heardMillis) {
    host.heardMillis = heard.sentAtMillis
    host.heardAtMillis = nowMillis
    confirmListing(host.listing, heard.version)
  }
  takeWork(step, kind, host, renewal)
  return isNews
}

const noteEnding = (kind: KindState, host: KindHost, ending: ReadonlySet<number>): void => {
  if (host.holdsUpMove === true && [...host.ending].some((shard) => !ending.has(shard))) {
    host.holdsUpMove = false
    kind.isUnfinished = true
  }
  host.ending = ending
}

const answer = (
  step: CoordinatorStep,
  kind: KindState,
  host: KindHost,
  { run, sentAtMillis, table: known }: Renewal
): void => {
  const { effects, nowMillis, state } = step
  const { intervalMillis, leaseMillis } = state.timing
  const hears = !isDeaf(state, host, nowMillis)
  if (hears) host.listedAtMillis = nowMillis
  const listing = hears ? writeListing(kind, host, state.term) : undefined
  const table = writeTable(kind, host, known.term === state.term ? known.version : 0)
  host.tableVersion = table.version
  const more = table.version < kind.log.version || (listing !== undefined && listing.version < host.listing.version)
  // After an outage no shard starts until every host has confirmed an answer.
  const mustConfirm = state.outageEndsAtMillis !== undefined && host.heardMillis === -Infinity
  const isSettled = isAtRest(kind) && !awaitsCopies(kind, nowMillis)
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
      hasOthers: hasOthers(state, kind, host, nowMillis),
      isSettled,
      isReady: isSettled && hasProvedItself(kind, host),
      ...tellRollout(kind, host, nowMillis),
      ...tellDeaths(step, kind, host),
      more: more || mustConfirm || awaitsReport(state, run, nowMillis),
      ...(isStateful(kind) && host.copies !== undefined ? { roles: writeRoles(state, kind, host, nowMillis) } : {})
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

const hasOthers = (state: CoordinatorState, kind: KindState, host: KindHost, nowMillis: number): boolean => {
  for (const other of kind.hosts.values()) if (other !== host && mayTake(state, other, nowMillis)) return true
  return false
}

const writeListing = (kind: KindState, { listing }: KindHost, term: number): Listing => {
  const { settings, stopping, tokens } = kind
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
const writeTable = (kind: KindState, { zone }: KindHost, since: number): TableChanges => {
  const owners: Array<OwnedShards & { readonly shards: Array<number> }> = []
  const shardBytes = String(kind.settings.shards).length + 1
  let bytes = 0
  const version = tellChanges(kind.log, since, (shard) => {
    const node = ownerOfShard(kind, shard)?.node
    const token = kind.tokens[shard] ?? 0
    const readers = isStateful(kind) ? readersOf(kind, shard, zone) : undefined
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
