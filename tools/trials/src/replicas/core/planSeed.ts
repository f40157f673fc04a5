/** Turns a seed into rounds of changes and faults. Equal seeds give equal plans. */
import { type Draw, drawFrom } from "../../harness/randomNumbers.ts"

/** The engines whose replicas Coterie moves. */
export const engineNames = ["etcd", "rqlite"] as const

/** One of them. */
export type EngineName = (typeof engineNames)[number]

/** A lasting change, after which replicas must move. */
export interface Change {
  readonly kind: "join" | "drain" | "undrain" | "death" | "return"
  readonly node: string
}

/** A fault that passes. A crash hits only the agent of whichever node coordinates; a reboot and a cut hit all of `node`. */
export type Fault = { readonly afterMs: number; readonly forMs: number } & (
  | { readonly kind: "crash" }
  | { readonly kind: "reboot" | "cut"; readonly node: string }
)

/** The faults strike one after the other, from the moment at which the change's first move begins. */
export interface Round {
  readonly change: Change
  readonly faults: ReadonlyArray<Fault>
}

/** What can cost a group its data. `accidents.ts` describes each. Slow ones and quick ones alternate. */
export const accidentKinds = [
  "emptied",
  "stateLost",
  "recovered",
  "slowOpen",
  "reinstalled",
  "recreated",
  "readdressed",
  "foreignMember",
  "smallDisk",
  "restored",
  "damaged"
] as const

/** One of them. */
export type AccidentKind = (typeof accidentKinds)[number]

/** Where the replicas are is known only when it strikes, so `choice` selects the group and the voter then. */
export interface Accident {
  readonly kind: AccidentKind
  readonly choice: number
}

/**
 * One run. First a fifth node joins the first four without faults, and that is measured. The accidents follow, and then
 * the rounds.
 */
export interface Plan {
  readonly engine: EngineName
  readonly seed: number
  readonly groups: number
  /**
   * Whether the hosts restart rqlite with neither `-join` nor `-raft-non-voter`, so that an empty replica founds a
   * cluster.
   */
  readonly isCareless: boolean
  readonly accidents: ReadonlyArray<Accident>
  readonly rounds: ReadonlyArray<Round>
}

/** Without `accidents`, the seed chooses them. */
export interface Size {
  readonly groups: number
  readonly rounds: number
  readonly accidents?: ReadonlyArray<AccidentKind> | undefined
}

/** The nodes that elect the coordinator. */
export const agentVoters = ["n1", "n2", "n3"]

/** A cut may last longer than this, a reboot does not. */
export const replaceAfterMs = 8000

const anyOf = <A>(items: ReadonlyArray<A>, draw: Draw): A => items[draw.below(items.length)] as A

type NodeStates = ReadonlyMap<string, "serving" | "drained" | "dead">

const stateAfter = {
  join: "serving",
  undrain: "serving",
  return: "serving",
  drain: "drained",
  death: "dead"
} as const

/** Four to six nodes serve, and at most one is dead, so that the agents keep their majority. */
const possibleChanges = (states: NodeStates): ReadonlyArray<Change> => {
  const nodesIn = (wanted: string) => [...states.keys()].filter((node) => states.get(node) === wanted)
  const spare = nodesIn("serving").length > 4 ? nodesIn("serving") : []
  const nodes: Record<Change["kind"], ReadonlyArray<string>> = {
    join: states.has("n6") ? [] : ["n6"],
    drain: spare,
    death: nodesIn("dead").length === 0 ? spare : [],
    undrain: nodesIn("drained"),
    return: nodesIn("dead")
  }
  return Object.entries(nodes).flatMap(([kind, all]) => all.map((node) => ({ kind, node }) as Change))
}

const faultOf = (kind: Fault["kind"], states: NodeStates, draw: Draw): Fault => {
  const afterMs = draw.below(3000)
  if (kind === "crash") return { kind, afterMs, forMs: draw.below(3000) }
  const living = [...states.keys()].filter((node) => states.get(node) !== "dead")
  const forMs = kind === "cut" ? 2000 + draw.below(2 * replaceAfterMs) : draw.below(1000)
  return { kind, node: anyOf(living, draw), afterMs, forMs }
}

const accidentsPerSeed = 4

/** Any three seeds in a row have every kind. */
const accidentsOf = (seed: number): ReadonlyArray<AccidentKind> =>
  Array.from(
    { length: accidentsPerSeed },
    (_, index) => accidentKinds.at(((seed - 1) * accidentsPerSeed + index) % accidentKinds.length) ?? "emptied"
  )

/** Each round has a kind of change that the seed has not had yet, if there is one, and the kinds of fault take turns. */
export const planSeed = (engine: EngineName, seed: number, size: Size = { groups: 12, rounds: 3 }): Plan => {
  const draw = drawFrom(seed)
  const states = new Map(["n1", "n2", "n3", "n4", "n5"].map((node) => [node, "serving"])) as Map<
    string,
    (typeof stateAfter)[Change["kind"]]
  >
  const struck = size.accidents ?? accidentsOf(seed)
  // A group that is created again needs three other nodes.
  if (struck.includes("recreated")) states.set("n6", "serving")
  const seen = new Set<Change["kind"]>()
  const rounds = Array.from({ length: size.rounds }, (_, index): Round => {
    const possible = possibleChanges(states)
    const kinds = [...new Set(possible.map(({ kind }) => kind))]
    const fresh = kinds.filter((kind) => !seen.has(kind))
    const kind = anyOf(fresh.length > 0 ? fresh : kinds, draw)
    const change = anyOf(
      possible.filter((one) => one.kind === kind),
      draw
    )
    seen.add(kind)
    states.set(change.node, stateAfter[kind])
    const turn = (["crash", "reboot", "cut"] as const)[(seed + index) % 3] ?? "crash"
    const faults: ReadonlyArray<Fault["kind"]> = draw.below(3) === 0 ? [turn, "crash"] : [turn]
    return { change, faults: faults.map((fault) => faultOf(fault, states, draw)) }
  })
  const accidents = struck.map((kind) => ({ kind, choice: draw.below(3 * size.groups) }))
  return { engine, seed, groups: size.groups, isCareless: seed % 2 === 1, accidents, rounds }
}
