/** Settings that every node has, and that any node can change. */
import { LeaderDocument } from "@coterie/election"
import { Context, Layer, Schema } from "effect"

export const Limits = Schema.Struct({ valueLengthMax: Schema.Int })

export class Settings extends Context.Service<Settings, LeaderDocument<typeof Limits.Type>>()("kv/Settings") {
  static readonly layer = Layer.effect(
    Settings,
    LeaderDocument.make({ name: "kv.settings", schema: Limits, initial: { valueLengthMax: 100 } })
  )
}
