/** Turns a seed into a layout, faults, and the members to stop. Equal seeds give equal plans. */
import { drawFrom } from "../../harness/randomNumbers.ts"

/** The host and the zone of each member, a character each: with hosts "112", n1 and n2 share the first host. */
export interface Layout {
  readonly hosts: string
  readonly zones: string
}

/** What a plan must know of a fault. */
export interface FaultKind {
  readonly name: string
  /** `first` may be joined by a second fault. `any` may also be that second fault. Default: it strikes alone. */
  readonly pairs?: "first" | "any"
  /** The layout that it needs. Default: any. */
  readonly layout?: Layout
}

/** What a plan must know of an engine. */
export interface Catalogue<Fault extends FaultKind> {
  readonly faults: ReadonlyArray<Fault>
  readonly layouts: readonly [Layout, ...ReadonlyArray<Layout>]
  /** Layouts that survive the loss of two members, so that neither of two faults hides the other. */
  readonly layoutsForTwo: readonly [Layout, ...ReadonlyArray<Layout>]
}

/** One seed. */
export interface Plan<Fault> {
  readonly layout: Layout
  readonly faults: ReadonlyArray<Fault>
  /** The indexes of all members, in the order in which they are stopped. */
  readonly stopOrder: ReadonlyArray<number>
  /** What the first stop takes: that member alone, its host or its zone. */
  readonly firstStop: "node" | "host" | "zone"
}

/** The first faults go round, so consecutive seeds cover them all. Seed 1 has a single fault. */
export const planSeed = <Fault extends FaultKind>(seed: number, catalogue: Catalogue<Fault>): Plan<Fault> => {
  const draw = drawFrom(seed)
  const { faults } = catalogue
  const first = faults[(seed - 1) % faults.length] as Fault
  const seconds = faults.filter((fault) => fault.pairs === "any" && fault !== first)
  const hasTwo = seed > 1 && first.pairs !== undefined && (draw.below(3) === 0 || seed > faults.length)
  const layout = first.layout ?? draw.pick(hasTwo ? catalogue.layoutsForTwo : catalogue.layouts)
  const lots = Array.from(layout.hosts, () => draw.next())
  return {
    layout,
    faults: hasTwo ? [first, seconds[draw.below(seconds.length)] as Fault] : [first],
    stopOrder: [...lots.keys()].toSorted((a, b) => (lots[a] ?? 0) - (lots[b] ?? 0)),
    firstStop: (["zone", "node", "host"] as const)[seed % 3] ?? "node"
  }
}
