import type { ChangingEngine } from "@coterie/tools-engines"
import { Context, Duration, Effect, Layer, Redacted } from "effect"

import { layerEtcdMembers } from "../../src/engines/etcd/members.ts"
import { layerRqliteMembers } from "../../src/engines/rqlite/members.ts"
import { GroupMembers } from "../../src/GroupMembers.ts"

/** Shorter than the defaults, as hung members are waited for often. */
export const timing = {
  statusTimeout: Duration.seconds(2),
  probeTimeout: Duration.seconds(1),
  transferTimeout: Duration.seconds(3)
}

export const userOf = (username: string, password = username) => ({
  username,
  password: Redacted.make(password)
})

export const groupOf = (engine: ChangingEngine) => (engine === "nats" ? "meta" : "default")

/** Builds a driver, which ends with the scope. */
export const membersOf = (layer: Layer.Layer<GroupMembers>) => Effect.map(Layer.build(layer), Context.get(GroupMembers))

/** Opens the driver beside the node at this URL. */
export type DriverAt = (url: string) => ReturnType<typeof membersOf>

/** The driver beside the node at this URL. */
export const membersAt = (engine: "rqlite" | "etcd", url: string, more: object = {}) => {
  const layerMembers = { rqlite: layerRqliteMembers, etcd: layerEtcdMembers }[engine]
  return membersOf(layerMembers({ groups: [{ name: "default", url }], ...timing, ...more }))
}
