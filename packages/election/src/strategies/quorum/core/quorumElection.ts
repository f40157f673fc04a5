/**
 * The rule of `QuorumElection`: among the members that this node hears from, the smallest id leads. An incumbent stays
 * while it is alive, and a smaller id that returns waits for a cooldown before it takes over.
 *
 * Each node decides from its own view, without voting or persistence. So two nodes with different views can both lead:
 * the scripts in `test/testdata/quorum` show when.
 *
 * A node without a leader has no incumbent to keep. Suppose that a restarts after b has taken over. By the original
 * rule, a elects itself at once, and b leads beside it for the whole cooldown. So in `strict` mode, nodes listen to
 * whom their peers name as the leader:
 *
 * - A node without a leader follows a member that says it leads. It elects only when its peers have had time to name one.
 * - If two nodes lead all the same, as after a pause or a cut, the larger id gives way as soon as it hears the smaller.
 *
 * Nodes also differ in how long they have seen a member alive. Suppose that a restarts so quickly that b counts it dead
 * and takes over, while c misses the gap. a follows b, but to c it is still the incumbent, and has long cooled down. So
 * in `strict` mode:
 *
 * - A node whose leader follows another member follows that member too, if it says that it leads.
 * - A follower does not decide that another member's cooldown is over while its leader says that it still leads.
 */
import { type Contact, contact, isLive } from "../../../leadership/core/liveness.ts"
import { quorumSize } from "../../../leadership/core/quorumSize.ts"

/** What never changes while a node runs. */
export interface QuorumRules {
  readonly self: string
  /** Configured members, self included; empty for a node on its own. */
  readonly members: ReadonlyArray<string>
  /** Silence in ms after which a member is dead. */
  readonly deadAfterMillis: number
  /** How long in ms a member smaller than the incumbent must have been alive before it takes over. */
  readonly cooldownMillis: number
  /**
   * `strict` counts and elects configured members only, and an incumbent without a quorum does not lead. `exact` counts
   * whoever was heard from, self always, ignores whom others name, and an incumbent leads until the next decision, as
   * the original does.
   */
  readonly mode: "exact" | "strict"
}

/** When a member was heard from, and what it wants. */
interface MemberContact extends Contact {
  /** It resigned and asks not to be elected for now. */
  readonly standby: boolean
  /** The leader that its last message named. Always undefined in `exact` mode. */
  readonly names: string | undefined
}

/** What one node knows and last decided. */
export interface QuorumElectionState {
  readonly rules: QuorumRules
  readonly contacts: ReadonlyMap<string, MemberContact>
  /** As of the last decision: it may lag behind `hasQuorum`. */
  readonly leader: string | undefined
  /** Rises with each change of leader, to and from none included; local, so never a fencing token. */
  readonly term: number
  /** After a resignation: until when this node asks not to be elected. */
  readonly standbyUntilMillis: number
  /** Rounds of heartbeats since the start, counted up to `roundsToListen`. */
  readonly rounds: number
  /** Since when this node has had a quorum, but has waited to learn the incumbent. */
  readonly listensSinceMillis: number | undefined
}

/**
 * A message of another node; `standby` is left out when it does not say whether it stands back: then nothing has
 * changed.
 */
interface Heard<Tag> {
  readonly _tag: Tag
  readonly from: string
  readonly standby?: boolean | undefined
  /** Who leads in the sender's view, if any node does. */
  readonly leader?: string | undefined
  readonly nowMillis: number
}

/** What happened, and when on this node's monotonic clock. */
export type QuorumEvent =
  /** The node starts. */
  | { readonly _tag: "Start"; readonly nowMillis: number }
  /** A round of heartbeats was sent and is not answered yet. */
  | { readonly _tag: "Tick"; readonly nowMillis: number }
  /** A heartbeat came in. */
  | Heard<"Beat">
  /** A heartbeat of ours was answered in time. */
  | Heard<"Reply">
  /** This node gives leadership up; ignored when it does not lead. */
  | { readonly _tag: "Resign"; readonly nowMillis: number }

/** Why the leader changed. */
export type ChangeCause =
  /** There was none, and a quorum is present. */
  | "bootstrap"
  /** Too few members are alive. */
  | "quorum-lost"
  /** The incumbent is no longer alive. */
  | "leader-dead"
  /** A smaller id has been alive for the whole cooldown or leads already, or the incumbent follows another member. */
  | "preferred"
  /** The incumbent asked not to lead. */
  | "resigned"

/** What the caller should report. */
export type QuorumEffect =
  | {
      readonly _tag: "LeaderChanged"
      readonly previous: string | undefined
      readonly leader: string | undefined
      readonly term: number
      readonly cause: ChangeCause
    }
  /** A message from an id that is no configured member was not counted; only in `strict` mode. */
  | { readonly _tag: "StrangerIgnored"; readonly from: string }

/** State after an event, and what to report of it. */
export type QuorumStep = readonly [QuorumElectionState, ReadonlyArray<QuorumEffect>]

/** A node that knows nobody and elected nobody. */
export const initial = (rules: QuorumRules): QuorumElectionState => ({
  rules,
  contacts: new Map(),
  leader: undefined,
  term: 0,
  standbyUntilMillis: Number.NEGATIVE_INFINITY,
  rounds: 0,
  listensSinceMillis: undefined
})

/** The first round has been answered or has timed out when the second is sent. */
const roundsToListen = 2

/** Applies one event. Events of one node must carry non-decreasing times. */
export const step = (state: QuorumElectionState, event: QuorumEvent): QuorumStep => {
  switch (event._tag) {
    case "Start":
      return decide(markSelf(state, event.nowMillis), event.nowMillis)
    case "Tick": {
      const rounds = Math.min(state.rounds + 1, roundsToListen)
      return decide(markSelf({ ...state, rounds }, event.nowMillis), event.nowMillis)
    }
    case "Beat":
      return heard(state, event, decide)
    case "Reply":
      // The effect of a reply shows at the next tick or beat.
      return heard(state, event, (marked) => [marked, []])
    case "Resign":
      return resign(state, event.nowMillis)
  }
}

/** Members alive at this moment, smallest first; self is once it was marked. */
export const liveSet = (state: QuorumElectionState, nowMillis: number): ReadonlyArray<string> => {
  const { deadAfterMillis, self } = state.rules
  return [...state.contacts]
    .filter(([id, known]) => id === self || isLive(known, nowMillis, deadAfterMillis))
    .map(([id]) => id)
    .toSorted(byCodeUnit)
}

/** How many live members this node needs. */
export const quorumNeeded = (state: QuorumElectionState): number => quorumSize(state.rules.members.length)

/** Whether enough members are alive at this moment; unlike the leader it is never cached. */
export const hasQuorum = (state: QuorumElectionState, nowMillis: number): boolean =>
  liveSet(state, nowMillis).length >= quorumNeeded(state)

/** Whether this node leads: by its last decision in `exact` mode, and with a quorum at this moment in `strict` mode. */
export const isLeader = (state: QuorumElectionState, nowMillis: number): boolean =>
  state.leader === state.rules.self && (state.rules.mode === "exact" || hasQuorum(state, nowMillis))

/** Whether this node asks not to be elected; it says so in every message. */
export const isStandby = (state: QuorumElectionState): boolean => state.contacts.get(state.rules.self)?.standby ?? false

const heard = (
  state: QuorumElectionState,
  {
    from,
    leader,
    standby = state.contacts.get(from)?.standby ?? false,
    nowMillis
  }: Extract<QuorumEvent, { readonly from: string }>,
  next: (state: QuorumElectionState, nowMillis: number) => QuorumStep
): QuorumStep => {
  if (from === "" || from === state.rules.self) return next(state, nowMillis)
  const names = state.rules.mode === "strict" ? leader : undefined
  if (isCounted(state.rules, from)) return next(mark(state, from, { standby, names }, nowMillis), nowMillis)
  const [decided, effects] = next(state, nowMillis)
  return [decided, [{ _tag: "StrangerIgnored", from }, ...effects]]
}

const markSelf = (state: QuorumElectionState, nowMillis: number): QuorumElectionState =>
  isCounted(state.rules, state.rules.self)
    ? mark(state, state.rules.self, { standby: nowMillis < state.standbyUntilMillis }, nowMillis)
    : state

const isCounted = ({ mode, members, self }: QuorumRules, id: string): boolean =>
  mode === "exact" || members.includes(id) || (members.length === 0 && id === self)

const mark = (
  state: QuorumElectionState,
  id: string,
  { names, standby }: { readonly standby: boolean; readonly names?: string | undefined },
  nowMillis: number
): QuorumElectionState => {
  const heardNow = contact(state.contacts.get(id), nowMillis, state.rules.deadAfterMillis)
  return { ...state, contacts: new Map(state.contacts).set(id, { ...heardNow, standby, names }) }
}

/** Who leads now. */
const decide = (state: QuorumElectionState, nowMillis: number): QuorumStep => {
  const live = liveSet(state, nowMillis)
  if (live.length < quorumNeeded(state)) return lead(state, undefined, "quorum-lost")
  const eligible = withoutStandby(state, live)
  const candidates = eligible.length > 0 ? eligible : live
  if (state.leader === undefined) return bootstrap(state, live, candidates, nowMillis)
  if (!live.includes(state.leader)) return lead(state, candidates[0], "leader-dead")
  if (!candidates.includes(state.leader)) return lead(state, candidates[0], "resigned")
  return lead(
    state,
    preferred(state, candidates, nowMillis) ?? incumbentOf(state, state.leader, candidates),
    "preferred"
  )
}

/** The member that `leader` follows, if that member says that it leads; otherwise `leader`. */
const incumbentOf = ({ contacts }: QuorumElectionState, leader: string, candidates: ReadonlyArray<string>): string =>
  candidates.find((id) => contacts.get(leader)?.names === id && contacts.get(id)?.names === id) ?? leader

/** Whether this node leaves it to its leader and to that member to decide when the member's cooldown is over. */
export const defersCooldown = ({ contacts, leader, rules }: QuorumElectionState, id: string): boolean =>
  id !== rules.self && leader !== undefined && contacts.get(leader)?.names === leader

/** Follows an incumbent if there is one, and otherwise elects the first candidate. */
const bootstrap = (
  state: QuorumElectionState,
  live: ReadonlyArray<string>,
  candidates: ReadonlyArray<string>,
  nowMillis: number
): QuorumStep => {
  const { contacts, listensSinceMillis = nowMillis, rounds, rules } = state
  const incumbent = candidates.find((id) => contacts.get(id)?.names === id)
  if (incumbent !== undefined || rules.mode === "exact") return lead(state, incumbent ?? candidates[0], "bootstrap")
  const hasAsked = rounds >= roundsToListen || live.length >= rules.members.length
  const named = live.flatMap((id) => contacts.get(id)?.names ?? [])
  // A leader that stays unreachable is dead to this node, like any other.
  const awaitsNamed = named.some((id) => !live.includes(id)) && nowMillis - listensSinceMillis < rules.deadAfterMillis
  return hasAsked && !awaitsNamed ? lead(state, candidates[0], "bootstrap") : [{ ...state, listensSinceMillis }, []]
}

/**
 * The first member before the incumbent that has cooled down; one still cooling is skipped, so a middle id may win
 * before the smallest. No cooldown protects an incumbent against a member that leads already, or that the incumbent
 * itself follows.
 */
const preferred = (
  state: QuorumElectionState,
  candidates: ReadonlyArray<string>,
  nowMillis: number
): string | undefined =>
  candidates.find((id) => {
    const { contacts, leader = "", rules } = state
    const known = contacts.get(id)
    if (id >= leader || known === undefined) return false
    const leads = known.names === id || contacts.get(leader)?.names === id
    return leads || (nowMillis - known.liveSinceMillis >= rules.cooldownMillis && !defersCooldown(state, id))
  })

/**
 * An addition to the original rule: the leader makes room at once and, for one cooldown, is elected by nobody while
 * another live member can be. Alone it has no leader until its next tick.
 */
const resign = (state: QuorumElectionState, nowMillis: number): QuorumStep => {
  const { self, cooldownMillis } = state.rules
  if (state.leader !== self) return [state, []]
  const resting = mark({ ...state, standbyUntilMillis: nowMillis + cooldownMillis }, self, { standby: true }, nowMillis)
  return lead(resting, withoutStandby(resting, liveSet(resting, nowMillis))[0], "resigned")
}

const withoutStandby = (state: QuorumElectionState, live: ReadonlyArray<string>): ReadonlyArray<string> =>
  live.filter((id) => state.contacts.get(id)?.standby !== true)

/** A change of leader raises the term. */
const lead = (before: QuorumElectionState, leader: string | undefined, cause: ChangeCause): QuorumStep => {
  const state = { ...before, listensSinceMillis: undefined }
  if (leader === state.leader) return [state, []]
  const term = state.term + 1
  return [{ ...state, leader, term }, [{ _tag: "LeaderChanged", previous: state.leader, leader, term, cause }]]
}

/** Order of ids by code unit. */
export const byCodeUnit = (a: string, b: string): number => (a < b ? -1 : a > b ? 1 : 0)
