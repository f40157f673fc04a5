/** What a test can do to the writes of `EntityStore.layerMemory`. */
import { type OptionsInput, Time } from "@coterie/membership/internal/options"
import { Context, type Effect, Schema } from "effect"

export const WriteFaultOptions = Schema.Struct({
  /** How long the write takes to reach the database, whatever happens to its sender. It may be infinite. Default 0. */
  delay: Schema.optionalKey(Time),
  /**
   * `refused`: the database stores nothing, and says so. `lost`: the sender's connection breaks at once, but the write
   * still arrives. Default: the sender waits for the result, for at most 10 s.
   */
  failure: Schema.optionalKey(Schema.Literals(["refused", "lost"]))
})

/** What goes wrong with one write to `EntityStore.layerMemory`. */
export type WriteFault = OptionsInput<typeof WriteFaultOptions>

/** Delays, loses or refuses the writes of entities in a test. `EntityStore.layerMemory` provides it. */
export class EntityFaults extends Context.Service<
  EntityFaults,
  {
    /** Applies the fault to one write: the next that has none from an earlier call. */
    readonly nextWrite: (fault: WriteFault) => Effect.Effect<void>
    /** Asks `choose` about every other write from now on. It replaces the function before. */
    readonly everyWrite: (
      choose: (write: { readonly kind: string; readonly key: string }) => WriteFault | undefined
    ) => Effect.Effect<void>
  }
>()("@coterie/rebalancer/EntityFaults") {}
