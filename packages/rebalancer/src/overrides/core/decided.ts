/** The operators' decisions about the cluster, and how a new decision changes them. */

/** A shard that is to run on one node. */
export interface Pin {
  readonly space: string
  readonly shard: number
  readonly node: string
}

/** The servers of an engine at which the drain of a node goes on after a failover. */
interface DrainedServers {
  readonly node: string
  readonly servers: ReadonlyArray<string>
}

/** Who decides, and why, as far as they say so. */
interface Asked {
  readonly by?: string
  readonly reason?: string
}

/** One decision; each can be repeated without harm. */
export type Decision = Asked &
  (
    | { readonly _tag: "drain"; readonly node: string; readonly servers?: ReadonlyArray<string> }
    | ({ readonly _tag: "drainServers" } & DrainedServers)
    | { readonly _tag: "undrain"; readonly node: string }
    | ({ readonly _tag: "pin" } & Pin)
    | { readonly _tag: "unpin"; readonly space: string; readonly shard: number }
    | { readonly _tag: "pause"; readonly untilMillis: number }
    | { readonly _tag: "resume" }
  )

/** Everything that operators decided and have not taken back. Times are ms since 1970. */
export interface Decided {
  /** How many decisions changed something so far. */
  readonly version: number
  /** Nodes whose work is to go elsewhere. */
  readonly drained: ReadonlyArray<string>
  readonly drainedServers?: ReadonlyArray<DrainedServers>
  readonly pins: ReadonlyArray<Pin>
  /** Until then nothing moves to even out the load; null when nothing is paused. */
  readonly paused: { readonly untilMillis: number } | null
  /** The latest decisions that changed something, newest last. */
  readonly record: ReadonlyArray<{ readonly atMillis: number; readonly decision: Decision }>
}

/** Nothing was ever decided. */
export const nothingDecided: Decided = {
  version: 0,
  drained: [],
  pins: [],
  paused: null,
  record: []
}

/** Decisions that the record keeps. */
const recordMax = 20

/** What is decided after one more decision, in a fixed order; the same value when that changes nothing. */
export const decide = (decided: Decided, decision: Decision, nowMillis: number): Decided => {
  const next = change(decided, decision)
  if (JSON.stringify(next) === JSON.stringify(decided)) return decided
  const record = [...decided.record, { atMillis: nowMillis, decision }].slice(-recordMax)
  return { ...next, version: decided.version + 1, record }
}

const change = (decided: Decided, decision: Decision): Decided => {
  const { drained, pins } = decided
  switch (decision._tag) {
    case "drain": {
      const { node, servers } = decision
      if (drained.includes(node) && servers === undefined) return decided
      // A stored note may still list servers of an ended drain, so a new drain replaces them in any case.
      return { ...withServers(decided, node, servers), drained: [...without(drained, node), node].toSorted() }
    }
    case "drainServers":
      return drained.includes(decision.node) ? withServers(decided, decision.node, decision.servers) : decided
    case "undrain":
      return { ...withServers(decided, decision.node, undefined), drained: without(drained, decision.node) }
    case "pin": {
      const { node, shard, space } = decision
      return { ...decided, pins: [...otherPins(pins, decision), { space, shard, node }].toSorted(byPlace) }
    }
    case "unpin":
      return { ...decided, pins: otherPins(pins, decision) }
    case "pause":
      return { ...decided, paused: { untilMillis: decision.untilMillis } }
    case "resume":
      return { ...decided, paused: null }
  }
}

const withServers = (decided: Decided, node: string, servers: ReadonlyArray<string> | undefined): Decided => {
  if (decided.drainedServers === undefined && servers === undefined) return decided
  const others = (decided.drainedServers ?? []).filter((entry) => entry.node !== node)
  const all = servers === undefined ? others : [...others, { node, servers: servers.toSorted() }]
  return { ...decided, drainedServers: all.toSorted((one, other) => (one.node < other.node ? -1 : 1)) }
}

const without = (names: ReadonlyArray<string>, name: string): ReadonlyArray<string> =>
  names.filter((other) => other !== name)

const otherPins = (pins: ReadonlyArray<Pin>, { shard, space }: Pick<Pin, "space" | "shard">): ReadonlyArray<Pin> =>
  pins.filter((pin) => pin.space !== space || pin.shard !== shard)

const byPlace = (one: Pin, other: Pin): number =>
  one.space === other.space ? one.shard - other.shard : one.space < other.space ? -1 : 1
