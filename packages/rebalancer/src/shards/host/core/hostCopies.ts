/**
 * The copies of shards' state in one process: when each is opened, caught up and closed, and how fresh it is.
 *
 * A copy follows the user's database and never the owner, so it needs no lease. It runs one step at a time: an `open`
 * or a `catchUp`. One event and the time go in, effects come out; the state is changed in place.
 */
import { copyRole, copyState } from "../../core/copyMessages.ts"

/** How copies are kept. */
export interface CopiesOptions {
  readonly shards: number
  /** How often each copy catches up. */
  readonly intervalMillis: number
  /** A copy that is older than this is no longer warm. */
  readonly leaseMillis: number
  /** How long a step may take before the state is thrown away. */
  readonly warmUpMillis: number
  /** How many learners and standbys load at a time. */
  readonly loadsAtOnce: number
}

/** One copy. */
export interface Copy {
  readonly shard: number
  isOpen: boolean
  /** The step in progress. */
  step: { readonly id: number; readonly beganAtMillis: number } | undefined
  /** When the next step is due, or the one in progress has taken too long. */
  dueMillis: number
  /** Whether somebody waits for a catch-up that has not begun. */
  isAwaited: boolean
  /** When the latest successful catch-up began; minus infinity before the first. */
  closedMillis: number
  position: number
  isWarm: boolean
  /** Failed steps since the latest successful catch-up, and how many of them took too long. */
  failures: number
  timeouts: number
  lastError: string | undefined
}

/** All copies of a process. */
export interface CopiesState {
  readonly options: CopiesOptions
  readonly copies: Map<number, Copy>
  readonly owned: Set<number>
  /** One letter of `copyRole` per shard. */
  roles: string
  lastStep: number
  /** When a `Tick` is due. */
  tickAtMillis: number
}

/** What happens to copies. */
export type CopiesEvent =
  | { readonly _tag: "Tick" }
  /** The coordinator has answered. It names no roles if the renewal did not list the copies. */
  | { readonly _tag: "Assigned"; readonly roles: string | undefined }
  /** The work of the shard is about to start here, or has ended. */
  | { readonly _tag: "Owned" | "Released"; readonly shard: number }
  /** Somebody waits for a catch-up of an open copy that begins from now on. */
  | { readonly _tag: "Awaited"; readonly shard: number }
  | { readonly _tag: "Ended"; readonly shard: number; readonly step: number; readonly result: StepResult }

/** How a step ended. */
export type StepResult =
  | { readonly _tag: "Opened" }
  | { readonly _tag: "CaughtUp"; readonly position: number | "reopen" }
  | { readonly _tag: "Failed"; readonly error: string }

/** What the shell must do, in this order. */
export type CopiesEffect =
  /** Run the step and report `Ended`. A catch-up serves those who were waiting before it began. */
  | { readonly _tag: "Open" | "CatchUp"; readonly shard: number; readonly step: number }
  /** The catch-up in progress has succeeded. */
  | { readonly _tag: "CaughtUp"; readonly shard: number; readonly position: number }
  /** The step in progress has failed, and will be tried again. */
  | { readonly _tag: "Failed"; readonly shard: number; readonly error: string }
  /** Abort the step in progress, fail all who wait, and throw the state away. */
  | { readonly _tag: "Close"; readonly shard: number; readonly reason: string }
  /** The states or the roles have changed: tell the coordinator. */
  | { readonly _tag: "Changed" }

interface Transition {
  readonly state: CopiesState
  readonly nowMillis: number
  readonly effects: Array<CopiesEffect>
  hasChanged: boolean
}

/** A catch-up that takes less than an interval, or than this, makes its copy warm. */
const quickMillis = 1000

/** After a failed catch-up, waiting reads get the next one no sooner than this. */
const retryMillis = 100

/** The pause before a failed `open` is tried again. It doubles with each failure in a row. */
const reopenMillis = { first: 500, longest: 10_000 }

/** Catch-ups are spread over so many moments of an interval. */
const momentsPerInterval = 10

/** A process without copies. */
export const startCopies = (options: CopiesOptions): CopiesState => ({
  options,
  copies: new Map(),
  owned: new Set(),
  roles: copyRole.none.repeat(options.shards),
  lastStep: 0,
  tickAtMillis: Number.POSITIVE_INFINITY
})

/** Applies one event, and returns what to do in order. */
export const stepCopies = (state: CopiesState, event: CopiesEvent, nowMillis: number): ReadonlyArray<CopiesEffect> => {
  const transition: Transition = { state, nowMillis, effects: [], hasChanged: false }
  react(transition, event)
  if (!transition.hasChanged) return transition.effects
  beginLoads(transition)
  return [...transition.effects, { _tag: "Changed" }]
}

/** How far a copy has come. One that only waits for its turn to load counts as none. */
export const stateOfCopy = (copy: Copy | undefined): keyof typeof copyState => {
  if (copy === undefined) return "none"
  if (hasCaughtUp(copy)) return copy.isWarm ? "warm" : "behind"
  if (copy.failures > 0) return "failing"
  return copy.step === undefined ? "none" : "loading"
}

/** One letter of `copyState` per shard. */
export const writeStates = ({ copies, options }: CopiesState): string =>
  Array.from({ length: options.shards }, (_, shard) => copyState[stateOfCopy(copies.get(shard))]).join("")

/** Whether the copy can answer reads. */
export const hasCaughtUp = ({ closedMillis }: Copy): boolean => closedMillis > Number.NEGATIVE_INFINITY

const react = (transition: Transition, event: CopiesEvent): void => {
  const { state } = transition
  if (event._tag === "Tick") return tick(transition)
  if (event._tag === "Assigned") return assign(transition, event.roles ?? standbysOnly(state))
  const copy = state.copies.get(event.shard)
  switch (event._tag) {
    case "Owned":
      return own(transition, event.shard)
    case "Released":
      // The state stays until the coordinator has said what becomes of it.
      return void state.owned.delete(event.shard)
    case "Awaited":
      if (copy?.isOpen !== true) return
      copy.isAwaited = true
      return copy.step === undefined ? serveWaiting(transition, copy) : undefined
    case "Ended":
      if (copy?.step?.id === event.step) endStep(transition, copy, copy.step.beganAtMillis, event.result)
  }
}

const own = (transition: Transition, shard: number): void => {
  const copy = transition.state.copies.get(shard)
  transition.state.owned.add(shard)
  if (copy === undefined) add(transition, shard)
  else if (copy.step === undefined && !copy.isOpen) copy.dueMillis = transition.nowMillis
  transition.hasChanged = true
}

/** Without roles from the coordinator, standbys stay, none is added, and a shard that has left is dropped. */
const standbysOnly = ({ copies, roles }: CopiesState): string =>
  roles.replaceAll(/./g, (role, shard: number) =>
    role === copyRole.standby && stateOfCopy(copies.get(shard)) !== "none" ? role : copyRole.none
  )

const loadingRoles: ReadonlySet<string> = new Set([copyRole.next, copyRole.learner, copyRole.standby])

const assign = (transition: Transition, roles: string): void => {
  const { copies, options, owned } = transition.state
  transition.hasChanged = roles !== transition.state.roles
  transition.state.roles = roles
  for (let shard = 0; shard < options.shards; shard++) {
    const role = roles[shard] ?? copyRole.none
    if (!copies.has(shard)) {
      if (loadingRoles.has(role)) add(transition, shard)
    } else if (role === copyRole.none && !owned.has(shard)) {
      copies.delete(shard)
      transition.effects.push({ _tag: "Close", shard, reason: "the copy is no longer needed here" })
      transition.hasChanged = true
    }
  }
}

const unloaded = {
  isOpen: false,
  step: undefined,
  isAwaited: false,
  closedMillis: Number.NEGATIVE_INFINITY,
  position: Number.NEGATIVE_INFINITY,
  isWarm: false
} as const

const add = (transition: Transition, shard: number): void => {
  const fresh = { shard, dueMillis: transition.nowMillis, failures: 0, timeouts: 0, lastError: undefined }
  transition.state.copies.set(shard, { ...unloaded, ...fresh })
  transition.hasChanged = true
}

/** Opens shards that are or will be owned here at once, and the others while there is room, learners first. */
const beginLoads = (transition: Transition): void => {
  const { copies, options, owned, roles } = transition.state
  const isUrgent = ({ shard }: Copy) => owned.has(shard) || roles[shard] === copyRole.next
  const loading = [...copies.values()].filter((copy) => !hasCaughtUp(copy))
  const waiting = loading.filter(
    (copy) => !copy.isOpen && copy.step === undefined && copy.dueMillis <= transition.nowMillis
  )
  const room = options.loadsAtOnce - loading.filter((copy) => copy.step !== undefined && !isUrgent(copy)).length
  // Copies that keep failing must not hold up the others.
  const rank = ({ failures, shard }: Copy) => 2 * failures + (roles[shard] === copyRole.learner ? 0 : 1)
  const others = waiting.filter((copy) => !isUrgent(copy)).toSorted((one, other) => rank(one) - rank(other))
  for (const copy of [...waiting.filter(isUrgent), ...others.slice(0, Math.max(0, room))]) {
    beginStep(transition, copy)
    transition.hasChanged = true
  }
}

const tick = (transition: Transition): void => {
  const { nowMillis, state } = transition
  state.tickAtMillis = Number.POSITIVE_INFINITY
  let mayLoad = false
  for (const copy of state.copies.values()) {
    if (copy.isWarm && nowMillis - copy.closedMillis > state.options.leaseMillis) {
      copy.isWarm = false
      transition.hasChanged = true
    }
    if (copy.isWarm) wakeAt(transition, copy.closedMillis + state.options.leaseMillis + 1)
    if (nowMillis < copy.dueMillis) wakeAt(transition, copy.dueMillis)
    else if (copy.step !== undefined) timeOut(transition, copy)
    else if (copy.isOpen) beginStep(transition, copy)
    else mayLoad = true
  }
  if (mayLoad) beginLoads(transition)
}

/** Each timeout doubles the limit, so that a state which needs longer than `warmUp` is loaded in the end. */
const limitMillis = ({ options }: CopiesState, { timeouts }: Copy): number => options.warmUpMillis * 2 ** timeouts

const beginStep = (transition: Transition, copy: Copy): void => {
  const { effects, nowMillis, state } = transition
  copy.step = { id: ++state.lastStep, beganAtMillis: nowMillis }
  copy.isAwaited = false
  schedule(transition, copy, nowMillis + limitMillis(state, copy))
  effects.push({ _tag: copy.isOpen ? "CatchUp" : "Open", shard: copy.shard, step: copy.step.id })
}

const timeOut = (transition: Transition, copy: Copy): void => {
  const error = `${copy.isOpen ? "catchUp" : "open"} did not end within ${limitMillis(transition.state, copy) / 1000} s`
  copy.timeouts++
  discard(transition, copy, error)
}

const endStep = (transition: Transition, copy: Copy, beganAtMillis: number, result: StepResult): void => {
  const before = stateOfCopy(copy)
  const wasLoading = !hasCaughtUp(copy)
  copy.step = undefined
  if (result._tag === "Opened") {
    copy.isOpen = true
    return beginStep(transition, copy)
  }
  if (result._tag === "Failed") {
    if (copy.isOpen) retryCatchUp(transition, copy, result.error)
    else discard(transition, copy, result.error)
  } else if (result.position === "reopen") discard(transition, copy, `catchUp returned "reopen"`)
  else if (result.position < copy.position)
    discard(transition, copy, `catchUp returned position ${result.position} after ${copy.position}`)
  else noteCaughtUp(transition, copy, beganAtMillis, result.position)
  transition.hasChanged ||= wasLoading || stateOfCopy(copy) !== before
}

/** A copy's age counts from when its catch-up began, because that may have missed any later write. */
const noteCaughtUp = (transition: Transition, copy: Copy, beganAtMillis: number, position: number): void => {
  const { intervalMillis } = transition.state.options
  Object.assign(copy, {
    closedMillis: beganAtMillis,
    position,
    failures: 0,
    timeouts: 0,
    lastError: undefined
  })
  copy.isWarm ||= transition.nowMillis - beganAtMillis < Math.max(intervalMillis, quickMillis)
  transition.effects.push({ _tag: "CaughtUp", shard: copy.shard, position })
  if (copy.isAwaited || !copy.isWarm) return beginStep(transition, copy)
  const offset = ((copy.shard % momentsPerInterval) * intervalMillis) / momentsPerInterval
  schedule(transition, copy, (Math.floor((beganAtMillis + 1 - offset) / intervalMillis) + 1) * intervalMillis + offset)
}

const retryCatchUp = (transition: Transition, copy: Copy, error: string): void => {
  fail(transition, copy, error)
  schedule(
    transition,
    copy,
    transition.nowMillis + Math.min(copy.failures, 2) * transition.state.options.intervalMillis
  )
  if (copy.isAwaited) serveWaiting(transition, copy)
}

const serveWaiting = (transition: Transition, copy: Copy): void => {
  if (copy.failures === 0) beginStep(transition, copy)
  else schedule(transition, copy, Math.min(copy.dueMillis, transition.nowMillis + retryMillis))
}

/** Throws the state away, to open it again. */
const discard = (transition: Transition, copy: Copy, error: string): void => {
  const pauseMillis = hasCaughtUp(copy) ? 0 : reopenMillis.first * 2 ** copy.failures
  fail(transition, copy, error)
  transition.effects.push({ _tag: "Close", shard: copy.shard, reason: error })
  Object.assign(copy, unloaded)
  schedule(transition, copy, transition.nowMillis + Math.min(pauseMillis, reopenMillis.longest))
  transition.hasChanged = true
}

const fail = ({ effects }: Transition, copy: Copy, error: string): void => {
  copy.failures++
  copy.lastError = error
  effects.push({ _tag: "Failed", shard: copy.shard, error })
}

const schedule = (transition: Transition, copy: Copy, dueMillis: number): void => {
  copy.dueMillis = dueMillis
  wakeAt(transition, dueMillis)
}

const wakeAt = ({ state }: Transition, millis: number): void => {
  state.tickAtMillis = Math.min(state.tickAtMillis, millis)
}
