/** What the coordinator knows about one kind of shards: its hosts, and the current and next owner of each shard. */
import type { MoveCause, ShardMove } from "../../../planner/core/model/plan.ts"
import type { HostCopies } from "../../core/copyMessages.ts"
import type { HostReport, HostWork, Renewal, KindSettings } from "../../core/messages.ts"
import { type ChangeLog, emptyLog, logChange } from "./changeLog.ts"
import { emptyListing, type HostListing, noteListed } from "./hostListing.ts"
import { emptyLoads, type KindLoads } from "./kindLoads.ts"

/**
 * Why a shard is where it is: found there by a new coordinator, given out for the first time, taken from a host where
 * it failed, or put there for the planner's reason.
 */
export type PlacementCause = "found" | "first" | "failed" | MoveCause

/** One run of a process that has the kind. Changed in place. */
export interface KindHost {
  /** Its number in `holders` and `targets`. */
  readonly slot: number
  readonly node: string
  readonly run: string
  /** The name under which its process can be proven dead. */
  readonly proof: string | undefined
  /** When its first renewal came; minus infinity if a coordinator had served it before. */
  readonly joinedAtMillis: number
  /** `sentAtMillis` of its newest renewal, on its clock, and when that came. */
  sentAtMillis: number
  seenAtMillis: number
  /** The newest answer that it named, by the renewal's time on its clock, and when it did. */
  heardMillis: number
  heardAtMillis: number
  /** When an answer last listed its shards: its leases count from here. */
  listedAtMillis: number
  readonly listing: HostListing
  capacity: number
  draining: boolean
  /** Shards whose finalizers still run there. */
  ending: ReadonlySet<number>
  /** A planned move to this host waits for one of those. */
  holdsUpMove?: boolean
  /** How many shards it owns. */
  held: number
  /** Shards that it is to get, and why. */
  readonly incoming: Map<number, MoveCause>
  /** Its newest report. */
  report?: HostReport
  /** Since when it has been busy with more than its share of the load. */
  overloadedSinceMillis?: number | undefined
  zone?: string | undefined
  /** Its copies; undefined for a host without state. */
  copies?: HostCopies
  /** The states of its copies that the table of owners shows; undefined while it shows none. */
  listedStates?: string | undefined
  /** The version of the table of owners that it was sent last. */
  tableVersion?: number
  /** Undefined until its first renewal is taken in. */
  work?: HostWork | undefined
  /** When its run began, if it says so. */
  startedAtMillis?: number
  /** The shards that failed here and ran well before, the one that it may take on trial, and when the next trial is due. */
  probation?: { readonly shards: Set<number>; trial: number | undefined; trialAtMillis: number } | undefined
  /** How many trials it has had. */
  trials?: number
  /** Whether it is on probation while another host can take shards. */
  isBarred?: boolean
}

/** The deaths of a shard's owners: see `holdBack.ts`. */
export interface Suspicion {
  /** How many owners in a row have died, and how many of those quickly. */
  readonly count: number
  readonly quick: number
  /** How long the last of them had the shard, and when it died; minus infinity if that was before this coordinator. */
  readonly lifeMillis: number
  readonly diedAtMillis: number
  /** How long its owner had had it under the previous coordinator. */
  readonly earlierLifeMillis?: number
  /** When the owner of other shards has died since. */
  readonly othersDiedAtMillis?: number | undefined
}

/** A host that loads a shard while its owner works on, in order to take it over. */
export interface Learner {
  readonly host: KindHost
  /** With `dead`, the owner is only suspect, and keeps the shard if it comes back. */
  readonly cause: MoveCause
  /** `warmUp` counts from here. */
  sinceMillis: number
}

/** The copies of one kind. Changed in place. */
export interface KindCopies {
  /**
   * Whether every living member has reported to this coordinator, or has had a lease's time to. Until then no copy is
   * placed or dropped.
   */
  isInformed: boolean
  /** By shard: the hosts that are to keep a standby. */
  readonly standbys: Array<ReadonlyArray<KindHost>>
  isPlacementDue: boolean
  /** By shard. */
  readonly learners: Map<number, Learner>
  /** By shard: learners that recently did not get warm in time. */
  readonly givenUp: Map<
    number,
    {
      readonly host: KindHost
      readonly atMillis: number
      readonly isDrain: boolean
      readonly wasLoaded?: boolean
    }
  >
  /** By shard: since when its owner has been behind while another copy is warm. */
  readonly overtaken: Map<number, number>
  /** When to ask the planner again for moves that had to be put off. */
  planAtMillis: number
  /** The version of the table in which a shard last got an owner. */
  ownersVersion: number
  /** How many shards should have a standby, and have no warm copy beside their owner. */
  withoutWarmStandby: number
  /** How many wanted copies are not ready; the fewest since the hosts last changed, and since when. */
  missing: number
  progress: { readonly hostsSeen: string; readonly missing: number; readonly atMillis: number }
}

/** One kind of shards. Changed in place. Data about shards is kept in arrays, because there may be 100,000 shards. */
export interface KindState {
  settings: KindSettings
  readonly beganAtMillis: number
  /** Whether the number of shards is known from a host that had shards before, or from having given some out. */
  isEstablished: boolean
  /** After an outage: whether every living member has reported, so that the first to come back does not get all shards. */
  hasResumed?: boolean
  /** By run. */
  readonly hosts: Map<string, KindHost>
  readonly slots: Array<KindHost | undefined>
  /** Slot of the owner; -1 while nobody owns the shard. */
  readonly owners: Int32Array
  /** The highest token known; 0 for a shard that nobody has reported and that was not given out. */
  readonly tokens: Float64Array
  /** 1 where the owner is to let go. */
  readonly stopping: Uint8Array
  /** Slot of the host that gets the shard next; -1 for none. */
  readonly targets: Int32Array
  /** How many shards have one. */
  targeted: number
  /** Why the shard is where it is, or nowhere, and since when. */
  readonly causes: Array<PlacementCause>
  readonly sinceMillis: Float64Array
  /** The node that had the shard before, by shard. */
  readonly formers: Array<string | undefined>
  /** Shards whose work fails at their latest owner, and those whose work failed at the owner before that. */
  readonly failing: Set<number>
  readonly failedBefore: Set<number>
  /** By shard. */
  readonly suspects: Map<number, Suspicion>
  /** By shard: until when it gets no owner for that reason. Nothing waits for such a shard. */
  readonly heldBack: Map<number, number>
  /** The last runs that were counted as dead without a proof, in case they were only cut off. */
  lost: ReadonlyArray<{ readonly run: string; readonly shards: ReadonlyArray<number> }>
  /** Shards whose owners have outlived the leases of an earlier coordinator. */
  readonly survived: Set<number>
  /** Until then, the hosts are being told of the counts. */
  noticeUntilMillis?: number
  /** By shard: the death that it may have caused, and when its lease expires. See `endedRuns.ts`. */
  readonly quarantined: Map<number, { readonly diedAtMillis: number; readonly untilMillis: number }>
  /** Set if there was an earlier coordinator: whether the shards that went with it have been counted. */
  succession?: "open" | "counted"
  /** During a rollout: hosts that started from `newSinceMillis` on are its new ones. */
  rollout?: { readonly newSinceMillis: number; readonly untilMillis: number } | undefined
  readonly log: ChangeLog
  /** How many shards nobody owns. */
  unowned: number
  readonly loads: KindLoads
  /** Shards on the move: from the order to stop until the next owner has them. */
  readonly moving: Set<number>
  /** Moves of the last plan that have not begun, the first one last. */
  queue: Array<ShardMove>
  /** Whether something happened that may call for another plan, and whether one is being made. */
  isPlanDue: boolean
  isPlanning: boolean
  plannedAtMillis: number
  /** Whether a shard moved since the last plan: another one follows when nothing is on the move. */
  isUnfinished: boolean
  /** Whether the planner has more to do when it is asked again later, and how often it may still be. */
  hasMoreToCome: boolean
  /** When a plan stops waiting for the hosts that hold up a move. */
  heldUpUntilMillis?: number | undefined
  roundsLeft: number
  /** The hosts that the last plan names, by the name that it gives them. */
  plannedHosts: ReadonlyMap<string, KindHost>
  /** The hosts and their conditions at the last check. A change calls for a plan. */
  hostsSeen: string
  /** Whether a host could be given shards at the last check. */
  hasTakers: boolean
  /**
   * The highest version in the listing of any host that was forgotten. Such a host may come back, and its first renewal
   * may be an old one.
   */
  forgottenVersion?: number
  /** The host that was forgotten last, until any process renews. */
  lastHost?: KindHost | undefined
  /** Whether no process has the kind any more, as far as anybody can tell. It is kept only for its tokens. */
  isRemoved: boolean
  /** Undefined until a host reports that the shards have state. */
  copies?: KindCopies
}

/** The state of a kind that a host has just reported for the first time. */
export const openKind = (settings: KindSettings, nowMillis: number): KindState => ({
  settings,
  beganAtMillis: nowMillis,
  isEstablished: false,
  isRemoved: false,
  hosts: new Map(),
  slots: [],
  owners: new Int32Array(settings.shards).fill(-1),
  tokens: new Float64Array(settings.shards),
  stopping: new Uint8Array(settings.shards),
  targets: new Int32Array(settings.shards).fill(-1),
  targeted: 0,
  causes: Array.from({ length: settings.shards }, () => "first"),
  sinceMillis: new Float64Array(settings.shards).fill(nowMillis),
  formers: Array.from({ length: settings.shards }, () => undefined),
  failing: new Set(),
  failedBefore: new Set(),
  suspects: new Map(),
  lost: [],
  survived: new Set(),
  quarantined: new Map(),
  heldBack: new Map(),
  log: emptyLog(settings.shards),
  unowned: settings.shards,
  loads: emptyLoads(settings.shards),
  moving: new Set(),
  queue: [],
  isPlanDue: true,
  isPlanning: false,
  plannedAtMillis: nowMillis,
  isUnfinished: false,
  hasMoreToCome: false,
  roundsLeft: 0,
  plannedHosts: new Map(),
  hostsSeen: "",
  hasTakers: false
})

/** The host behind a renewal; a run that is new gets a slot. */
export const hostOf = (kind: KindState, node: string, renewal: Renewal, nowMillis: number): KindHost => {
  const known = kind.hosts.get(renewal.run)
  if (known !== undefined) return known
  const free = kind.slots.indexOf(undefined)
  const slot = free < 0 ? kind.slots.length : free
  const host: KindHost = {
    slot,
    node,
    run: renewal.run,
    proof: renewal.proof,
    joinedAtMillis: renewal.table.version > 0 ? Number.NEGATIVE_INFINITY : nowMillis,
    sentAtMillis: Number.NEGATIVE_INFINITY,
    seenAtMillis: nowMillis,
    heardMillis: Number.NEGATIVE_INFINITY,
    heardAtMillis: nowMillis,
    listedAtMillis: Number.NEGATIVE_INFINITY,
    listing: emptyListing(Math.max(renewal.heard?.version ?? 0, kind.forgottenVersion ?? 0)),
    capacity: renewal.capacity,
    draining: renewal.draining,
    ending: new Set(renewal.ending),
    held: 0,
    incoming: new Map()
  }
  kind.slots[slot] = host
  kind.hosts.set(host.run, host)
  kind.isRemoved = false
  return host
}

/** Who owns the shard. */
export const ownerOfShard = (kind: KindState, shard: number): KindHost | undefined =>
  kind.slots[kind.owners[shard] ?? -1]

/** Notes a new owner. */
export const setOwner = (
  kind: KindState,
  host: KindHost,
  {
    cause,
    nowMillis,
    shard,
    token
  }: {
    readonly shard: number
    readonly token: number
    readonly cause: PlacementCause
    readonly nowMillis: number
  }
): void => {
  if (kind.owners[shard] === -1) kind.unowned--
  kind.owners[shard] = host.slot
  kind.tokens[shard] = token
  kind.causes[shard] = cause
  kind.sinceMillis[shard] = nowMillis
  kind.isEstablished = true
  kind.moving.delete(shard)
  kind.heldBack.delete(shard)
  kind.quarantined.delete(shard)
  if (kind.failing.delete(shard)) kind.failedBefore.add(shard)
  else kind.failedBefore.delete(shard)
  host.held++
  noteListed(host.listing, shard)
  logChange(kind.log, shard)
  if (kind.copies !== undefined) kind.copies.ownersVersion = kind.log.version
}

/**
 * Notes that nobody owns the shard any more, since its owner let it go or died; its next owner is wanted unless it is
 * known.
 */
export const removeOwner = (
  kind: KindState,
  shard: number,
  { cause, nowMillis }: { readonly cause: "orphaned" | "dead"; readonly nowMillis: number }
): void => {
  const owner = ownerOfShard(kind, shard)
  if (owner === undefined) return
  owner.held--
  owner.listing.news.delete(shard)
  kind.owners[shard] = -1
  kind.unowned++
  kind.stopping[shard] = 0
  kind.causes[shard] = cause === "orphaned" && owner.probation?.shards.has(shard) === true ? "failed" : cause
  kind.sinceMillis[shard] = nowMillis
  kind.formers[shard] = owner.node
  logChange(kind.log, shard)
  if (kind.targets[shard] === -1) kind.isPlanDue = true
}

/** The shards that a host owns. */
export const shardsOf = ({ owners }: KindState, { slot }: KindHost): ReadonlyArray<number> => {
  const shards: Array<number> = []
  for (let shard = 0; shard < owners.length; shard++) if (owners[shard] === slot) shards.push(shard)
  return shards
}

/** Notes who gets the shard next. */
export const setTarget = (kind: KindState, shard: number, host: KindHost, cause: MoveCause): void => {
  clearTarget(kind, shard)
  kind.targets[shard] = host.slot
  kind.targeted++
  host.incoming.set(shard, cause)
}

/** Forgets who was to get the shard next. */
export const clearTarget = (kind: KindState, shard: number): void => {
  const target = kind.slots[kind.targets[shard] ?? -1]
  if (target === undefined) return
  target.incoming.delete(shard)
  kind.targets[shard] = -1
  kind.targeted--
}
